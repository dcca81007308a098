import Synchronization
import TandemBroker
import TandemSecurity

/// The clients that `tandem secret drop` would lock out, for `/status`.
final class OldSecretUsers: Sendable {
    private struct User: Hashable {
        let generation: String
        let issuer: String
        /// Nil for an application, because all its subjects share the one key that must be replaced.
        let subject: String?
    }

    private struct Use {
        let subject: String
        let time: Duration
    }

    private static let countMax = 1000
    private static let namedMax = 20
    /// Long enough for an hourly job to stay listed.
    private static let linger = Duration.seconds(3900)

    private let uses = Mutex<[User: Use]>([:])

    /// A new token does not clear its subject, because several workers often share one.
    func record(_ claims: TokenClaims, signedBy generation: String, now: Duration) {
        let subject = claims.issuer == Issuer.builtIn ? claims.subject : nil
        let user = User(generation: generation, issuer: claims.issuer, subject: subject)
        uses.withLock { uses in
            uses[user] = Use(subject: claims.subject, time: now)
            guard uses.count > Self.countMax else { return }
            let recent = uses.sorted { $0.value.time > $1.value.time }.prefix(Self.countMax / 2)
            uses = Dictionary(uniqueKeysWithValues: recent.map { ($0.key, $0.value) })
        }
    }

    /// Names the users of a generation, the most recent first. Nil if there are none.
    func notice(about generation: String, now: Duration) -> String? {
        let known = uses.withLock { $0 }
        let current = known.filter { $0.key.generation == generation && now - $0.value.time < Self.linger }
        guard !current.isEmpty else { return nil }
        let names = current.sorted { $0.value.time > $1.value.time }.prefix(Self.namedMax).map { user, use in
            let name = user.subject ?? "\(use.subject) of the application \(user.issuer)"
            return "\(name) (\((now - use.time).components.seconds) s ago)"
        }
        let others = current.count > Self.namedMax ? " and others" : ""
        return "These subjects have used the old secret: \(names.joined(separator: ", "))\(others). Replace their "
            + "tokens or application keys before you run tandem secret drop."
    }
}
