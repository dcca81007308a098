import TandemBroker
import TandemHTTPServer
import TandemSharedAPI

/// The entries of a batch action, which succeed or fail separately. The single form of the action is a batch of one.
struct Batch {
    let queue: ExactText
    let entries: [JSONFields]
    /// Nil for the single form.
    let ids: [String]?

    init(_ request: Request, fields names: [String], isBatch: Bool) throws {
        let fields = try JSONFields(request, ["QueueUrl"] + (isBatch ? ["Entries"] : names))
        queue = try fields.queueName()
        entries = isBatch ? try fields.objects("Entries", names: ["Id"] + names, limit: 11) ?? [] : [fields]
        ids = isBatch ? try entries.map { try $0.string("Id") ?? "" } : nil
        guard let ids else { return }
        guard !ids.isEmpty else { throw SQSError(.emptyBatchRequest, "The batch must have at least one entry.") }
        guard ids.count <= 10 else { throw SQSError(.tooManyEntriesInBatchRequest, "A batch has at most 10 entries.") }
        guard ids.allSatisfy({ $0.isIdentifier() }) else {
            throw SQSError(.invalidBatchEntryId, "Each Id \(String.identifierRule).")
        }
        guard Set(ids).count == ids.count else { throw SQSError(.batchEntryIdsNotDistinct, "Each Id must be unique.") }
    }

    func parse<Value>(_ entry: (JSONFields) throws -> Value) -> BatchResults<Value> {
        BatchResults(ids: ids, results: entries.map { fields in Result { try entry(fields) } })
    }
}

/// The value or the error of each entry of a batch.
struct BatchResults<Value: Sendable>: Sendable {
    fileprivate let ids: [String]?
    fileprivate let results: [Result<Value, any Error>]

    var values: [Value] { results.compactMap { if case .success(let value) = $0 { value } else { nil } } }

    /// Transforms the entries that have not failed. An error fails only its entry.
    func map<Other>(_ transform: (Value) throws -> Other) -> BatchResults<Other> {
        BatchResults<Other>(ids: ids, results: results.map { result in Result { try transform(result.get()) } })
    }

    /// - Parameter members: writes the result for a value, given its index in `values`.
    func response(_ members: (inout [UInt8], Value, Int) -> Void = { _, _, _ in }) -> Response {
        var successes: [(id: String, value: Value, index: Int)] = []
        var failures: [(id: String, error: SQSError)] = []
        for (id, result) in zip(ids ?? [""], results) {
            switch result {
            case .success(let value): successes.append((id, value, successes.count))
            case .failure(let error): failures.append((id, SQSError(error)))
            }
        }
        guard ids != nil else { return failures.first?.error.response ?? .sqs { members(&$0, successes[0].value, 0) } }
        return .sqs { json in
            json.add("Successful", objects: successes) { json, entry in
                json.add("Id", entry.id)
                members(&json, entry.value, entry.index)
            }
            json.add("Failed", objects: failures) { json, entry in
                json.add("Id", entry.id)
                json.add("SenderFault", true)
                json.add("Code", entry.error.code.queryName)
                json.add("Message", entry.error.message)
            }
        }
    }
}
