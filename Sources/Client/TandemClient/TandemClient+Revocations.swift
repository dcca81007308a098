import HTTPTypes

extension TandemClient {
    /// Revokes a subject's existing tokens and ends their streams. Tokens issued after this call returns are valid.
    ///
    /// Requires the scope `admin`, or `revoke` for subjects of the caller's own issuer.
    ///
    /// `issuer` is the application that signed the tokens, or `tandem` for those of `tandem token new`.
    /// - Throws: `.outcomeUnknown` if the revocation may have been applied. Any other code means that it was not.
    @discardableResult
    public func revoke(subject: String, issuer: String) async throws(TandemError) -> TokenRevocation {
        try await revoke(["issuer": issuer, "subject": subject])
    }

    /// Permanently revokes an application's key and all its tokens, including future ones. Requires the scope `admin`.
    @discardableResult
    public func revokeIssuer(_ issuer: String) async throws(TandemError) -> TokenRevocation {
        try await revoke(["issuer": issuer])
    }

    /// Returns the revocations, as reported by the first node that responds. Requires the scope `admin`.
    public func revocations() async throws(TandemError) -> [TokenRevocation] {
        try await result(of: Call(.get, "/revocations", isWrite: false), as: RevocationsReport.self).revocations
    }

    private func revoke(_ fields: [String: String]) async throws(TandemError) -> TokenRevocation {
        try await write(.post, "/revocations", fields, as: TokenRevocation.self)
    }
}
