/// How this program was compiled.
package enum BuildMode {
    /// False for the default build of `deploy/run`, and for `swift build`.
    package static var isOptimized: Bool {
        var evaluatesAssertions = false
        // Only an unoptimized build evaluates the condition.
        assert(
            {
                evaluatesAssertions = true
                return true
            }()
        )
        return !evaluatesAssertions
    }

    package static let remedy: String = "use deploy/run --optimize, or a package"
}
