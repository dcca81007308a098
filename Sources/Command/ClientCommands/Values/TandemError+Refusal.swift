package import TandemClient

extension TandemError {
    /// The problems of a token without the scope, and of a gateway.
    package static let refusalNames: [String?] = ["scope-missing", "not-on-this-engine"]
}
