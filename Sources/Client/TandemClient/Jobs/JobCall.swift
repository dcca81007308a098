import Messaging

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The content of a job, which all languages share: `{"task":NAME,"args":[…],"kwargs":{…}}`.
struct JobCall: DecodableWithConfiguration {
    struct Outgoing<Job: Encodable>: Encodable {
        let task: String
        let kwargs: Job
    }

    typealias Failure = TandemConsumer.Failure
    /// A handler that has its arguments. It returns the messages for the ack.
    typealias Run = @Sendable (TandemWorker.Context) async throws -> [OutgoingMessage]
    typealias Handlers = [String: @Sendable (JobArguments) throws -> Run]

    let name: String
    let run: Run

    /// Throws a `Failure`. Only malformed content is a dead letter at once, because after a deploy, a newer worker may
    /// know the task or its arguments.
    init(content: String, handlers: Handlers) throws {
        do {
            self = try JSONDecoder.tandem.decode(Self.self, from: Data(content.utf8), configuration: handlers)
        } catch let error as Failure {
            throw error
        } catch {
            let form = #"{"task":"NAME","args":[],"kwargs":{}}"#
            throw Failure("malformed task: expected \(form); \(ContentError(error))", dead: true)
        }
    }

    init(from decoder: any Decoder, configuration handlers: Handlers) throws {
        var fields = try decoder.members()
        guard let name = try fields.removeValue(forKey: "task").map({ try String(from: $0) }) else {
            throw ContentError(path: [FieldName("task")], reason: "missing")
        }
        let arguments = JobArguments(
            positional: try fields.removeValue(forKey: "args")?.elements() ?? [],
            named: try fields.removeValue(forKey: "kwargs")?.members() ?? [:]
        )
        if let unknown = fields.keys.min() { throw ContentError(path: [FieldName(unknown)], reason: "unknown") }
        guard let bind = handlers[name] else {
            throw Failure("unknown task '\(name)'; this worker has: \(handlers.keys.sorted().joined(separator: ", "))")
        }
        self.name = name
        do {
            run = try bind(arguments)
        } catch {
            throw Failure("invalid arguments for '\(name)': \(error)")
        }
    }

    /// Rejects a job that would fail every attempt, because its own type can't decode it.
    static func check<Job: TandemJob>(_ content: String, decodesAs type: Job.Type) throws(TandemError) {
        let bind: Handlers.Value = { arguments in
            _ = try arguments.decode(type)
            return { _ in [] }
        }
        do {
            _ = try JobCall(content: content, handlers: [Job.jobName: bind])
        } catch {
            let remedy = "a job must decode all that it encodes, so use var for a property with an initial value"
            throw TandemError(.rejected, "\(error); \(remedy)")
        }
    }
}

extension Message {
    /// The id that the job's sender got.
    var jobID: UInt64 { scheduled ?? id }

    /// Nil unless the content is that of a typed job.
    var jobName: String? {
        struct Named: Decodable { let task: String }
        return try? decodeContent(as: Named.self).task
    }
}

extension Decoder {
    fileprivate func members() throws -> [String: any Decoder] {
        let object = try container(keyedBy: FieldName.self)
        return try object.allKeys.reduce(into: [:]) { $0[$1.stringValue] = try object.superDecoder(forKey: $1) }
    }

    fileprivate func elements() throws -> [any Decoder] {
        var array = try unkeyedContainer()
        var elements: [any Decoder] = []
        while !array.isAtEnd { elements.append(try array.superDecoder()) }
        return elements
    }
}
