package import ArgumentParser

extension ArgumentHelp {
    /// Makes the help of an option whose value is read by our own code, with better errors. The parser does not show
    /// defaults for those.
    package init(_ abstract: String, valueName: String, default text: String) {
        self.init("\(abstract) (default: \(text))", valueName: valueName)
    }
}
