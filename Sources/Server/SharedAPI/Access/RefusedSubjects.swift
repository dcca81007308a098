import Synchronization
import TandemSecurity

/// The subjects that a limit is refusing, for `/status`.
final class RefusedSubjects: Sendable {
    private struct Subject: Hashable {
        let issuer: String
        let name: String
    }

    private struct Latest {
        let detail: String
        let end: Duration
    }

    /// An application can invent any number of subjects.
    private static let countMax = 10
    private static let lingerSeconds = 60
    private static let retrySecondsMax = 3600

    private let subjects = Mutex<[Subject: Latest]>([:])

    /// - Parameter retryAfter: a client that waits this many seconds is still being refused meanwhile.
    func record(_ claims: TokenClaims, detail: String, retryAfter: String?, now: Duration) {
        let subject = Subject(issuer: claims.issuer, name: claims.subject)
        let wait = min(retryAfter.flatMap { Int($0) } ?? 0, Self.retrySecondsMax)
        let latest = Latest(detail: detail, end: now + .seconds(wait + Self.lingerSeconds))
        subjects.withLock { subjects in
            subjects[subject] = latest
            if subjects.count > Self.countMax { subjects = subjects.filter { $0.value.end > now } }
            guard subjects.count > Self.countMax else { return }
            // Drop one of the issuer that has the most, so that one application can't hide the others.
            let byIssuer = Dictionary(grouping: subjects.keys, by: { $0.issuer })
            if let dropped = byIssuer.values.max(by: { $0.count < $1.count })?.first { subjects[dropped] = nil }
        }
    }

    /// One sentence about each subject, and the reason.
    func descriptions(now: Duration) -> [String] {
        let current = subjects.withLock { $0.filter { $0.value.end > now } }
        let texts = current.map { "The subject \($0.key.name) of \($0.key.issuer) is refused. \($0.value.detail)" }
        return texts.sorted()
    }
}
