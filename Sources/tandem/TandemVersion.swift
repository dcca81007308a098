/// This program's version (semver.org); openapi.yaml has the same.
enum TandemVersion {
    static let text = "0.2.0"
}
