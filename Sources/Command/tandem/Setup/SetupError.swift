import TandemCoding
import TandemCommandSupport

/// A mistake in a set-up file.
struct SetupError: Error {
    let line: Int
    let message: String
    /// Further lines, which follow the message.
    var details: [String] = []

    init(_ line: Int, _ message: String) {
        self.line = line
        self.message = message
    }

    init(_ line: Int, repeated name: String) { self.init(line, "\(name.excerpt) is given twice. Remove one of them.") }

    /// In the form that editors and CI systems link to the line.
    fileprivate func text(in path: String) -> String {
        (["\(path):\(line): \(message)"] + details).map { PlainText.line($0) }.joined(separator: "\n")
    }
}

/// All mistakes that a check has found, so that one run reports them together.
struct SetupErrors: Error {
    private static let shownMax: Int = 20

    private var all: [SetupError] = []

    mutating func add(_ error: SetupError) { all.append(error) }

    /// Returns nil if `step` finds a mistake.
    mutating func collect<Value>(_ step: () throws -> Value) throws -> Value? {
        do {
            return try step()
        } catch let error as SetupError {
            add(error)
            return nil
        }
    }

    func requireNone() throws { if !all.isEmpty { throw self } }

    func failure(in path: String) -> CommandFailure {
        var lines = all.sorted { $0.line < $1.line }.prefix(Self.shownMax).map { $0.text(in: path) }
        if all.count > Self.shownMax { lines.append("and \(all.count - Self.shownMax) more") }
        let summary = "the file can't be applied, so nothing was changed"
        return CommandFailure(status: .refused, message: ([summary] + lines).joined(separator: "\n"))
    }
}
