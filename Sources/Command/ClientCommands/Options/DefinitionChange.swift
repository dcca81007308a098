import HTTPTypes
import TandemClient
import TandemCommandSupport
import TandemSharedAPI

// Supports the commands that read a definition before they change it.

extension ChangeCheck {
    private static let attemptsMax: Int = 10

    /// Checks and makes a write, unless its definition has changed since `plan` read it. It then plans it again.
    ///
    /// - Parameter plan: returns the write, and the definition that it is based on; nil if there is none.
    func commit<Definition: Encodable>(
        using client: TandemClient,
        plan: () async throws -> (PlannedWrite, Definition?)
    ) async throws {
        for attempt in 1...Self.attemptsMax {
            var (write, definition) = try await plan()
            _ = try await check(write, using: client)
            write.expected = Array(try (definition.map { try JSONLine.text(of: $0) } ?? "null").utf8)
            do throws(TandemError) {
                _ = try await client.commit([write])
                return
            } catch {
                guard error.problem?.name == "precondition-failed", attempt < Self.attemptsMax else { throw error }
            }
        }
    }
}

extension PlannedWrite {
    init(_ method: HTTPRequest.Method, _ path: String, name: String? = nil, json: some Encodable) throws {
        self.init(method, path, name: name, body: Array(try JSONLine.text(of: json).utf8))
    }
}

/// Nil if the definition does not exist.
func ifExists<Definition>(_ read: () async throws -> Definition) async throws -> Definition? {
    do {
        return try await read()
    } catch let error as TandemError where error.problem?.status == 404 {
        return nil
    }
}

extension CommandFailure {
    /// Refuses a replacement that would reset a setting that the command does not name.
    init(resetting setting: String, option: String, from current: String, to fallback: String) {
        let (keeping, resetting) = ("\(option) \(current.shellWord)", "\(option) \(fallback.shellWord)")
        let remedy = "To keep it, add \(keeping). To reset it, add \(resetting)."
        self.init(status: .refused, message: "this would reset \(setting), so nothing was changed.\n\(remedy)")
    }
}
