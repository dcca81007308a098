package import TandemClient

extension TandemError {
    /// The problems of a token without the scope, a gateway, and an older release.
    package static let refusalNames: [String?] = [
        "scope-missing", "not-on-this-engine", "no-such-path", "not-supported-yet",
    ]
}
