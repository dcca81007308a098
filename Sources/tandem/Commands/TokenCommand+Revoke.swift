import ArgumentParser
import TandemClient

extension TokenCommand {
    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Revoke a subject's existing tokens, or an application's key.",
            discussion: """
                  tandem token revoke cron                 tokens from tandem token new
                  tandem token revoke bob --issuer shop    one user of an application
                  tandem token revoke --issuer shop        the application, permanently

                Open streams end within a second. A subject's later tokens are valid.
                """
        )

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The user or service. If omitted, the issuer is revoked permanently.")
        var subject: String?

        @Option(help: ArgumentHelp("The application that signed the tokens.", valueName: "name"))
        var issuer = Issuer.builtIn

        func validate() throws {
            guard Issuer.isValid(issuer) else { throw ValidationError("--issuer \(Issuer.rule).") }
            if subject == nil, issuer == Issuer.builtIn {
                throw ValidationError("Specify a subject or --issuer. To revoke all tokens, rotate the secret.")
            }
            // A token is also a valid subject, so the command would succeed without revoking anything.
            if let subject, TokenText.redacting(subject) != subject {
                throw ValidationError("Specify the token's subject (its claim sub), not the token itself.")
            }
        }

        func run() async throws {
            try await cluster.withClient(look: "GET /revocations") { client in
                if let subject {
                    try await client.revoke(subject: subject, issuer: issuer)
                    try StandardOutput.print("Revoked the tokens that \(issuer) issued to \(PlainText.line(subject)).")
                } else {
                    try await client.revokeIssuer(issuer)
                    try StandardOutput.print("Revoked the issuer \(issuer) permanently.")
                }
            }
        }
    }
}
