import Glibc

/// Refuses the quotes, comments and line ends that Docker's `--env-file` or a Windows file leave in a variable. Other
/// values fail to parse with them, but a path or a name would silently become a different one.
enum LeftoverSyntax {
    private static let valueNames: Set<String?> = ["dir", "file", "name"]
    /// The options that take a path or a name, and have another placeholder.
    private static let otherOptions: Set<String> = ["audience", "issuer", "issuer-ca", "issuer-keys", "to-prefix"]

    static func refuse(in value: String, of variable: String, for option: CommandOption) throws(EnvironmentError) {
        guard valueNames.contains(option.valueName) || otherOptions.contains(option.name),
            let leftover = leftover(in: value, isName: option.valueName == "name")
        else { return }
        // Following the advice would leave this node's data behind.
        if option.name == "data", access("\(value)/identity", F_OK) == 0 { return }
        let rule = "remove \(leftover). To use this value as it is, pass it with \(option.flag)"
        throw EnvironmentError(variable: variable, value: value, rule: rule)
    }

    private static func leftover(in value: String, isName: Bool) -> String? {
        if value.last == "\r" { return "the carriage return, by saving the file with Unix line ends" }
        if value.last?.isWhitespace == true { return "the white space at its end" }
        if value.first?.isWhitespace == true { return "the white space at its start" }
        // A name such as `room #5` has no comment.
        if isName ? value.contains(/\s#(?!\d)/) : value.contains(/\s#/) { return "the comment" }
        if value.count > 1, value.first == value.last, value.first == "\"" || value.first == "'" { return "the quotes" }
        return nil
    }
}
