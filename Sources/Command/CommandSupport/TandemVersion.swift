/// This program's version (semver.org); openapi.yaml has the same.
package enum TandemVersion {
    package static let text = "0.19.0"
}
