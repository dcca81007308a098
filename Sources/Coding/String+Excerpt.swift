extension String {
    /// The start of the text, short enough to quote in an error. Counts scalars, since a character has no size limit.
    package var excerpt: String {
        let start = unicodeScalars.prefix(64)
        return start.endIndex == endIndex ? self : "\(Substring(start))…"
    }
}
