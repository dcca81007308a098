import ArgumentParser
import TandemSecurity

/// The identity providers whose tokens a server accepts.
package struct ProviderOptions: ParsableArguments {
    /// `NAME=VALUE`, where the name is that of a provider.
    struct Named: OptionValue {
        static var valueName: String { "name=value" }

        let name: String
        let value: String

        init(parsing argument: String) throws {
            let parts = argument.split(separator: "=", maxSplits: 1)
            guard parts.count == 2 else {
                throw ValidationError("Start with the provider's name, as in staff=https://login.example.com.")
            }
            name = String(parts[0])
            value = String(parts[1])
        }
    }

    package init() {}

    @Option("Accept the tokens of an identity provider, given as a short name and their exact claim iss; repeatable.")
    var issuer: [Named] = []

    @Option("A provider's name, and the URL or file of its JSON Web Key Set; repeatable. (default: OIDC discovery)")
    var issuerKeys: [Named] = []

    @Option("A provider's name, and the PEM file of the CA of its server; repeatable. (default: the system's CAs)")
    var issuerCa: [Named] = []

    @Option("How often the providers' keys are fetched.", default: "5m")
    var issuerRefresh = Duration.seconds(300)

    @Option("A value that the claim aud of a provider's token must have; repeatable.", valueName: "text")
    var audience: [String] = []

    @Option(
        """
        Scopes for a provider's tokens, as NAME=SCOPES or NAME:CLAIM=VALUE=SCOPES; repeatable. Separate scopes \
        with spaces. {CLAIM} in a scope's name stands for the value of that claim. A grant that names a sender \
        also needs to:NAME, to-prefix:TEXT or to-any.
        """,
        valueName: "grant"
    )
    var grant: [String] = []

    package func validate() throws {
        if issuerRefresh < .seconds(1) || issuerRefresh > .seconds(86_400) {
            throw ValidationError("--issuer-refresh must be from 1s to 1d.")
        }
        _ = try settings()
    }

    func authoritiesFile(of name: String) -> String? { issuerCa.first { $0.name == name }?.value }

    /// Reads the files that the options name, so that a server does not start with an invalid one.
    func load() throws -> [IdentityProvider] {
        for authority in issuerCa {
            _ = try KeyFile.readAuthorities(authority.value, remedy: "--issuer-ca needs a readable PEM file")
        }
        return try settings().map { try IdentityProvider($0) }
    }

    private func settings() throws -> [ProviderSettings] {
        let grants = try grant.map { text in
            do { return try Grant(parsing: text) } catch { throw ValidationError("--grant '\(text)': \(error).") }
        }
        try validateNames(granted: grants.map(\.provider))
        if !issuer.isEmpty, audience.isEmpty || audience.contains("") {
            throw ValidationError("--issuer requires --audience, the claim aud of tokens that are meant for Tandem.")
        }
        return try issuer.map { provider in
            do {
                return try ProviderSettings(
                    name: provider.name,
                    issuer: provider.value,
                    keys: issuerKeys.first { $0.name == provider.name }?.value,
                    audiences: audience,
                    grants: grants
                )
            } catch {
                throw ValidationError("--issuer \(provider.name): \(error).")
            }
        }
    }

    private func validateNames(granted: [String]) throws {
        let names = issuer.map(\.name)
        let options: [(flag: String, names: [String])] = [
            ("--issuer", names), ("--issuer-keys", issuerKeys.map(\.name)), ("--issuer-ca", issuerCa.map(\.name)),
        ]
        for (flag, used) in options where Set(used).count < used.count {
            throw ValidationError("\(flag) names a provider twice.")
        }
        for (flag, used) in options + [(flag: "--grant", names: granted)] {
            guard let unknown = used.first(where: { !names.contains($0) }) else { continue }
            throw ValidationError("\(flag) names the unknown provider \(unknown). Add --issuer \(unknown)=URL.")
        }
        if Set(issuer.map(\.value)).count < issuer.count {
            throw ValidationError("Two providers have the same issuer. Use one --issuer with several --grant options.")
        }
        if let idle = names.first(where: { !granted.contains($0) }) {
            throw ValidationError(
                "The provider \(idle) has no scopes. Add, for example, --grant '\(idle)=receive:user/{sub}'."
            )
        }
    }
}
