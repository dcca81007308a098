import CTandemGnuTLS

/// Cryptographic primitives from GnuTLS.
package enum Crypto {
    package static func sha256(_ bytes: [UInt8]) -> [UInt8] {
        output(Int(CGNUTLS_DIGEST_BYTES)) { cgnutls_sha256(bytes, bytes.count, $0) }
    }

    /// Only for the checksums of the SQS protocol.
    package static func md5(_ bytes: [UInt8]) -> [UInt8] { output(16) { cgnutls_md5(bytes, bytes.count, $0) } }

    /// HMAC-SHA256.
    package static func hmac(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        output(Int(CGNUTLS_DIGEST_BYTES)) { cgnutls_hmac_sha256(key, key.count, bytes, bytes.count, $0) }
    }

    /// Compares in a time that depends only on the lengths.
    package static func constantTimeEqual(_ first: [UInt8], _ second: [UInt8]) -> Bool {
        first.count == second.count && cgnutls_equal(first, second, first.count)
    }

    package static func randomBytes(_ count: Int) -> [UInt8] {
        output(count) { cgnutls_random($0, count) }
    }

    /// Two lower-case hexadecimal digits for each byte.
    package static func hex(_ bytes: some Sequence<UInt8>) -> String {
        let digits = Array("0123456789abcdef".utf8)
        var text: [UInt8] = []
        text.reserveCapacity(2 * bytes.underestimatedCount)
        for byte in bytes {
            text.append(digits[Int(byte >> 4)])
            text.append(digits[Int(byte & 15)])
        }
        return String(decoding: text, as: UTF8.self)
    }

    private static func output(_ count: Int, _ fill: (UnsafeMutablePointer<UInt8>?) -> Int32) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            let code = fill(buffer.baseAddress)
            // Trap: no input can cause a failure, and continuing with a broken library would be unsafe.
            precondition(code == 0, "GnuTLS failed: \(SecurityError(gnuTLS: code))")
            initialized = count
        }
    }
}
