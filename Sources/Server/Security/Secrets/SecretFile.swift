import Glibc

/// A secret file, and the public CA file next to it.
package struct SecretFile: Sendable {
    package let path: String

    package init(path: String) { self.path = path }

    package var authoritiesPath: String { path + ".ca.pem" }

    package func read() throws(SecurityError) -> Secret { try parse(readText()) }

    /// Writes both files. Fails if the secret file exists.
    package func create(_ secret: Secret) throws(SecurityError) {
        guard try KeyFile.status(of: path) == nil else {
            throw SecurityError("\(path) already exists: choose another name, or rotate it with `tandem secret add`")
        }
        try KeyFile.write(secret.text, to: path, mode: 0o600, replacing: false)
        do {
            try KeyFile.write(secret.authorities, to: authoritiesPath, mode: 0o644, replacing: true)
        } catch {
            unlink(path)
            throw error
        }
    }

    /// Replaces both files. The secret comes last, so that a failed step can be repeated.
    package func replace(with secret: Secret) throws(SecurityError) {
        try KeyFile.write(secret.authorities, to: authoritiesPath, mode: 0o644, replacing: true)
        try KeyFile.write(secret.text, to: path, mode: 0o600, replacing: true)
    }

    private static let remedy = "copy the cluster's secret file, or create one with `tandem secret new`"

    func readText() throws(SecurityError) -> String { try KeyFile.read(path, as: "secret file", remedy: Self.remedy) }

    func parse(_ text: String) throws(SecurityError) -> Secret {
        do {
            return try Secret(parsing: text)
        } catch {
            throw SecurityError("\(path) is not a valid secret file (\(error)): \(Self.remedy)")
        }
    }
}
