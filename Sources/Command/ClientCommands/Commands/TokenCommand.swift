import ArgumentParser
import TandemBroker
import TandemCommandSupport
import TandemSecurity

/// `tandem token`
struct TokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Create or revoke tokens and application keys.",
        subcommands: [New.self, Key.self, Revoke.self]
    )

    struct SecretOption: ParsableArguments {
        @Option(help: ArgumentHelp("The cluster's secret file.", valueName: "file"))
        var secret: String

        func read() throws -> Secret { try SecretFile(path: secret).read() }
    }

    struct New: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print a new token.",
            // Override the generated usage, which puts the subject last, where --scope would consume it.
            usage: "tandem token new <subject> --scope <scope> ... --secret <file> [<options>]",
            discussion: """
                A sender and a worker for the queue emails:

                  tandem token new web --scope append:emails --to emails --secret tandem.secret
                  tandem token new mailer --scope work:emails --secret tandem.secret
                """
        )

        @Argument(help: "The user or service that the token is for. Revocations and limits apply per subject.")
        var subject: String

        @Option(parsing: .upToNextOption, help: "\(Scope.forms). Repeatable.", transform: Self.scope(parsing:))
        var scope: [Scope]

        @Option(
            parsing: .upToNextOption,
            help: ArgumentHelp("Allow sending only to this recipient. Repeatable.", valueName: "name")
        )
        var to: [String] = []

        @Option(
            parsing: .upToNextOption,
            help: ArgumentHelp("Like --to, for all recipients that start with this text.", valueName: "text")
        )
        var toPrefix: [String] = []

        @Flag(help: "Allow sending to every recipient, and so to every queue.")
        var toAny = false

        @Option("The token's lifetime. By default, it never expires.")
        var valid: Duration?

        @Option("Limit the requests or messages per second, on each node.", valueName: "count")
        var rate: UInt64?

        @Option("Limit stored, keys, schedules or deletions in a day, on each node, as in stored=1GiB. Repeatable.")
        var quota: [QuotaSetting] = []

        @Option("Confine the token to names that start with this text.", valueName: "text")
        var prefix: String?

        @Flag(help: "Print an access key for AWS SDKs instead of a token.")
        var sqs = false

        @OptionGroup var file: SecretOption

        /// An inherited value must not widen the token, or contradict `--to-any`.
        static func commandLineOnly(in arguments: [String]) -> Set<String> {
            Set(["prefix", "to-any"] + (arguments.contains("--to-any") ? ["to", "to-prefix"] : []))
        }

        private static func scope(parsing text: String) throws -> Scope {
            guard let scope = Scope(text) else { throw ValidationError("Use \(Scope.forms).") }
            return scope
        }

        func validate() throws {
            if let valid, valid < .seconds(1) { throw ValidationError("--valid must be at least 1s.") }
            let listsRecipients = !to.isEmpty || !toPrefix.isEmpty
            if toAny, listsRecipients { throw ValidationError("Use either --to-any, or --to and --to-prefix.") }
            guard !toAny, !listsRecipients, prefix == nil, let sending = scope.needingRecipients else { return }
            throw ValidationError(
                "The scope \(sending) limits only the sender, so the token could start jobs in every queue. "
                    + "Add --to QUEUE or --to-prefix TEXT. "
                    + "To allow all recipients, add --to-any."
            )
        }

        /// Names are literal, so a token for a pattern or a list would permit nothing that its user needs.
        var warnings: [String] {
            let noWildcard = "A prefix needs no wildcard."
            var names: [(text: String, forList: String, forPattern: String)] = scope.compactMap { scope in
                let forPattern = scope.isForPrefix ? noWildcard : "Scopes have no wildcards."
                return scope.name.map { ($0.text, "Separate scopes with spaces.", forPattern) }
            }
            names += to.map { ($0, "Separate recipients with spaces.", "For the start of names, use --to-prefix.") }
            names += toPrefix.map { ($0, "Separate prefixes with spaces.", noWildcard) }
            if let prefix { names.append((prefix, "--prefix takes one prefix.", noWildcard)) }
            return joinedScopeWarnings
                + names.compactMap { name in
                    let isList = FilterOptions.isList(name.text)
                    guard isList || FilterOptions.isPattern(name.text) else { return nil }
                    return FilterOptions.warning(about: name.text, advice: isList ? name.forList : name.forPattern)
                }
        }

        /// A name can contain spaces, so `'work:a work:b'` is one valid scope.
        private var joinedScopeWarnings: [String] {
            scope.compactMap(\.name?.text)
                .filter { $0.split(separator: " ").dropFirst().contains { Scope(String($0)) != nil } }
                .map { FilterOptions.warning(about: $0, advice: "Pass each scope as a separate argument.") }
        }

        func token(signedWith secret: Secret, now: UInt64) throws -> String {
            var claims = TokenClaims(subject: subject, scopes: scope, issuedAt: now)
            claims.expiresAt = valid.map { now + UInt64($0.components.seconds) }
            let recipients: [AllowedRecipient] =
                to.map { .name(ExactText($0)) } + toPrefix.map { .prefix(ExactText($0)) }
            claims.recipients = recipients.isEmpty ? nil : recipients
            claims.rate = rate
            claims.quotas = quota.amounts
            claims.prefix = prefix.map { ExactText($0) }
            do {
                return try JWT.sign(claims, with: secret)
            } catch {
                guard case .invalid(let reason) = error else { throw error }
                throw ValidationError("Can't create the token: \(reason).")
            }
        }

        func run() throws {
            let secret = try file.read()
            let token = try token(signedWith: secret, now: TokenClaims.now)
            for warning in warnings { StandardError.write("Warning: \(warning)") }
            guard sqs else { return try StandardOutput.print(token) }
            let key = AccessKey(token: token, secret: secret)
            try StandardOutput.print("AWS_ACCESS_KEY_ID=\(key.id)\nAWS_SECRET_ACCESS_KEY=\(key.secretKey)")
        }
    }

    struct Key: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print the key with which an application signs its own tokens.",
            discussion: """
                Use the printed text, as it is, as the HS256 key of any JWT library. Tokens need the claims iss, sub, \
                iat, exp and scope, and last at most 24 hours. Without --prefix, the key gives access to all \
                messages. Keep it on your server.
                """
        )

        @Argument(help: "The application's name, which its tokens carry in the claim iss.")
        var issuer: String

        @Option(
            "Confine the application to names that start with this text. Its tokens need it as tandem_prefix.",
            valueName: "text"
        )
        var prefix: String?

        @OptionGroup var file: SecretOption

        func validate() throws {
            guard Issuer.isValid(issuer) else { throw ValidationError("The issuer \(Issuer.rule).") }
            if let rule = prefix.flatMap(Draft.partyViolation) { throw ValidationError("--prefix \(rule).") }
            guard issuer != Issuer.builtIn else {
                throw ValidationError("The issuer tandem is reserved for tandem token new. Choose another name.")
            }
        }

        func run() throws {
            let key = try file.read().signer.tokenKey(issuer: issuer, prefix: prefix.map { ExactText($0) })
            try StandardOutput.print(key)
        }
    }
}
