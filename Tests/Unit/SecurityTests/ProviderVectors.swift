/// Public keys, and tokens that PyJWT signed with them. Each key's id is the name of its algorithm. The payload is
/// `{"iss":"https://login.test","aud":"tandem","sub":"bob","iat":1000,"exp":2000}`.
enum ProviderVectors {
    static let rsa = (
        key: """
        {"kty":"RSA","n":"ul5SmARXV3BNkES-1vaoPDKCIXPL-P-xyTfyDioF-FUKqhDX3cFVs49zFyqfEl3EQdYKp7A5B4MJmfI1PB\
        ML6HdgsR_OqZokerluQGk5CcWbnzXUCooldfb5xf6ndZn3eiMZnSzFf66n3I8ZkiPxcyyJJyLqiQe9qhIvo5P0pJJ--JKQqyH6FO\
        Zl71e6DXFUKY9RUQ8pAB-AybHw3KQxJfbsGDfDMA7yCfoM2evL_p4Cw7xRFHUgWcnJL3h0_9Faaeb-d336CuNjFThFqbe8tzzIgu\
        sSXQgKCm0lEV3xiWLVOrdyOh5-ZxyOiAAXV5aL24IOsUH6EbaKYSCKYixNhw","e":"AQAB","kid":"RS256"}
        """,
        token: """
        eyJhbGciOiJSUzI1NiIsImtpZCI6IlJTMjU2IiwidHlwIjoiSldUIn0.eyJpc3MiOiJodHRwczovL2xvZ2luLnRlc3QiLCJhdWQi\
        OiJ0YW5kZW0iLCJzdWIiOiJib2IiLCJpYXQiOjEwMDAsImV4cCI6MjAwMH0.cCWjvcTU1Ahzf4zEVVEfU8x0BZyiAVCN_gm44IVs\
        NAzEUzoUogBDDGrpQ1Cba3ba3hNtKEbpqZbu_hfqlrscgNqCMhkIai1al7znIP4-307JmN1nsi7TFHYK6ofpdYJzOniDOX2KzVeQ\
        MWBY06RVN4gYcgZS6AIxFXZuiSfJu2uTm7CLY-wVnq68F2L0GWbQHZ7ru5EV_C4vFja4y5WlpDKdNf1i3Coqrq0zZar2Qv8r8pGq\
        PHASAEds0YIrPViexup9GoP-0e0BXie7wusMdwKiPXCKVjbJNyzSVLo-h7fQouw8RjEuY29t7VhmQgMc5Wp6d7DBNc5HmZzqhaqL\
        wQ
        """
    )

    static let ecdsa = (
        key: """
        {"kty":"EC","crv":"P-256","x":"BWTWGemZRsO2fOl49puGh2b8yVuJvZb2wnSG_raG_54","y":"A4USuCxFdeRWJqS1hMJ\
        kuqheL6dmSBTRuVgrM6zPJxI","kid":"ES256"}
        """,
        token: """
        eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2IiwidHlwIjoiSldUIn0.eyJpc3MiOiJodHRwczovL2xvZ2luLnRlc3QiLCJhdWQi\
        OiJ0YW5kZW0iLCJzdWIiOiJib2IiLCJpYXQiOjEwMDAsImV4cCI6MjAwMH0.R4nPc951t-uhU5OEEFNGaNeHEPFYSzvqrB-JGJ46\
        kVODrnzgHwZTNxwg6PAnJyhxF794OwAvp9hmUrZh1dAH6w
        """
    )

    static let eddsa = (
        key: """
        {"x":"07KNX0aLgjrYDZFykexUS1DDxAuowRCjk_WnykUyYhw","kty":"OKP","crv":"Ed25519","kid":"EdDSA"}
        """,
        token: """
        eyJhbGciOiJFZERTQSIsImtpZCI6IkVkRFNBIiwidHlwIjoiSldUIn0.eyJpc3MiOiJodHRwczovL2xvZ2luLnRlc3QiLCJhdWQi\
        OiJ0YW5kZW0iLCJzdWIiOiJib2IiLCJpYXQiOjEwMDAsImV4cCI6MjAwMH0.TOjnBZTRl5CC4GvPGGvcJPurLfbOhtBnf8zq_X6u\
        WgZJ_gMrMhoVockiUv906RcnmzcldTKZ3RmL7UVxCTZDAA
        """
    )

    /// The signature starts with a zero byte, which DER omits.
    static let shortECDSAToken = """
        eyJhbGciOiJFUzI1NiIsImtpZCI6IkVTMjU2IiwidHlwIjoiSldUIn0.eyJpc3MiOiJodHRwczovL2xvZ2luLnRlc3QiLCJhdWQi\
        OiJ0YW5kZW0iLCJzdWIiOiJib2IiLCJpYXQiOjEwMDAsImV4cCI6MjAwMH0.AG6mHMu1dQGrtVyutMWwCLFzgHb8jvG4JUoq4BFX\
        BvEHdAqeaZDcwj8yAfvC1OFd7ysqG1LYgPwvs-emFODF1A
        """

    static let keyOf1024Bits = """
        {"kty":"RSA","n":"rn338hdAJUeZsEm1FuTrKsDqqX7T7eqApNcT_50paosEWK6Enb-3wq4e9-kQczUMSjkFvsSnANh22jCtv3\
        TtnHDZacuIKPdQv4NDyD9OH8CsZJxKApuOVxSxvUcPbf8unpWvI3v76r82P1NAfB_gbsG-wALdQaRH6PgryJ_ZIfc","e":"AQAB\
        ","kid":"RS256"}
        """
}
