import Glibc
import TandemCoding
import TandemCommandSupport

/// Reads tokens from options and files, and keeps them out of error messages.
enum TokenText {
    static let rule = "must contain only the token, as printed by tandem token new"
    private static let bytesMax = 16 << 10

    /// The token without surrounding whitespace, or nil if the text can't be a token.
    static func trimmed(_ text: String) -> String? {
        let words = text.split(whereSeparator: isPadding)
        return words.count == 1 && words[0].utf8.allSatisfy { 0x21...0x7E ~= $0 } ? String(words[0]) : nil
    }

    private static func isPadding(_ character: Character) -> Bool { character.isWhitespace || character == "\u{FEFF}" }

    /// Reads a file or a pipe. Only a file can be read again.
    static func read(_ path: String) throws(CommandFailure) -> (token: String, isRereadable: Bool) {
        func unreadable() -> CommandFailure {
            let cause = String(cString: strerror(errno))
            return CommandFailure(status: .refused, message: "can't read \(path) (\(cause)): check --token-file")
        }
        guard let file = fopen(path, "re") else { throw unreadable() }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: bytesMax)
        let count = Int(fread(&bytes, 1, numericCast(bytesMax), file))
        guard ferror(file) == 0 else { throw unreadable() }
        func refusal(_ cause: String) -> CommandFailure {
            CommandFailure(status: .refused, message: "the token file \(path) \(cause)")
        }
        guard count < bytesMax else { throw refusal(rule) }
        guard let text = String(validating: bytes[..<count], as: UTF8.self) else { throw refusal(UTF8Text.refusal) }
        guard let token = trimmed(text) else {
            throw refusal(text.allSatisfy(isPadding) ? "is empty: it \(rule)" : rule)
        }
        return (token, ftell(file) >= 0)
    }
}
