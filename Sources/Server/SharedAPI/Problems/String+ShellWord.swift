extension String {
    /// The text as one word of a suggested shell command, in quotes if it needs them.
    package var shellWord: String {
        let isPlain = wholeMatch(of: /[A-Za-z0-9@%+=:,.\/_][A-Za-z0-9@%+=:,.\/_-]*/) != nil
        return isPlain ? self : "'\(replacing("'", with: "'\\''"))'"
    }
}
