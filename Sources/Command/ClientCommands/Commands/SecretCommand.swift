import ArgumentParser
import TandemCommandSupport
import TandemSecurity

/// `tandem secret`
struct SecretCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secret",
        abstract: "Create or rotate a cluster's secret file.",
        discussion: """
            The secret gives full control of the cluster. Clients need only a token and the public FILE.ca.pem.

            To rotate it without downtime, run add, switch and drop. After each step, copy FILE to every node and \
            FILE.ca.pem to every client. Nodes reload the file within 2 seconds.
            """,
        subcommands: [New.self, Add.self, Switch.self, Drop.self]
    )

    struct Target: ParsableArguments {
        @Argument(help: ArgumentHelp("The secret file.", valueName: "file"))
        var path: String

        var file: SecretFile { SecretFile(path: path) }

        func replace(with secret: Secret, then advice: String) throws {
            try file.replace(with: secret)
            let fingerprints = secret.generations.map(\.fingerprint).joined(separator: ", ")
            try StandardOutput.print("Generations, signer first: \(fingerprints)")
            StandardError.write("Copy \(path) to every node and \(file.authoritiesPath) to every client. \(advice)")
        }
    }

    struct New: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write a new secret to FILE and its CA certificate to FILE.ca.pem, and print an admin token."
        )

        @OptionGroup var target: Target

        func run() throws {
            let secret = try Secret.generate()
            let claims = TokenClaims(subject: "admin", scopes: [.admin], issuedAt: TokenClaims.now)
            let token = try JWT.sign(claims, with: secret)
            try target.file.create(secret)
            StandardError.write(
                "Wrote \(target.path) for nodes (keep it private) and \(target.file.authoritiesPath) for clients."
            )
            try StandardOutput.print(token)
        }
    }

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Rotation step 1: trust a new generation of keys.")

        @OptionGroup var target: Target

        func run() throws {
            try target.replace(with: target.file.read().adding(), then: "Then run 'tandem secret switch'.")
        }
    }

    struct Switch: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Rotation step 2: sign with the new generation.")

        @OptionGroup var target: Target

        func run() throws {
            let advice =
                "Then replace all tokens and application keys, and run 'tandem secret drop'. Until then, "
                + "'tandem status' names the subjects that still use old ones."
            try target.replace(with: target.file.read().switching(), then: advice)
        }
    }

    struct Drop: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Rotation step 3: remove the old generation, which invalidates its tokens."
        )

        @OptionGroup var target: Target

        func run() throws {
            try target.replace(with: target.file.read().dropping(), then: "That completes the rotation.")
        }
    }
}
