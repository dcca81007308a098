import Glibc
import TandemCoding

/// Validates the process's arguments as UTF-8. `CommandLine.arguments` silently inserts replacement characters, which
/// would end up in stored messages.
package enum RawArguments {
    /// The arguments, without the program's name.
    package static func commandLine() throws -> [String] {
        try (1..<max(1, Int(CommandLine.argc))).compactMap { place in
            try CommandLine.unsafeArgv[place].map { try text(at: $0, of: "an argument") }
        }
    }

    /// - Returns: nil if there is no such variable.
    package static func variable(_ name: String) throws -> String? {
        try getenv(name).map { try text(at: $0, of: name) }
    }

    private static func text(at word: UnsafePointer<CChar>, of place: String) throws -> String {
        guard let text = String(validatingCString: word) else {
            let shown = PlainText.line(String(cString: word))
            let message = "\(place), \"\(shown)\", is not UTF-8. Set the terminal to UTF-8, or save the script as UTF-8"
            throw CommandFailure(status: .usage, message: message)
        }
        // ArgumentParser compares and hashes every argument many times.
        guard !text.hasTooManyMarks else {
            let message = "\(place) has \(CombiningMarks.excess). Pass such a content on standard input"
            throw CommandFailure(status: .usage, message: message)
        }
        return text
    }
}
