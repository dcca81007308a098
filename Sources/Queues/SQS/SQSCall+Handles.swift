import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemQueueAPI
import TandemSecurity
import TandemSharedAPI

/// The actions on receipt handles.
extension SQSCall {
    private struct Settlement {
        /// The lease in the client's receipt handle.
        let handle: Lease
        /// The new visibility timeout in seconds; nil deletes the message.
        let timeout: Int?
        /// The message's current lease, if the handle turned out to be an earlier one.
        var replacement: Lease?

        var lease: Lease { replacement ?? handle }
    }

    private typealias Failures = [Lease: SQSError]

    func delete(isBatch: Bool) throws {
        let batch = try Batch(call.request, fields: ["ReceiptHandle"], isBatch: isBatch)
        try settle(batch.parse { Settlement(handle: try $0.lease(of: batch.queue), timeout: nil) }, in: batch.queue)
    }

    func changeVisibility(isBatch: Bool) throws {
        let batch = try Batch(call.request, fields: ["ReceiptHandle", "VisibilityTimeout"], isBatch: isBatch)
        let results = batch.parse { fields -> Settlement in
            let seconds = try fields.number("VisibilityTimeout", in: Queue.visibilityRange)
            // The timeout is optional in a batch entry, where some SDKs omit a zero.
            guard seconds != nil || isBatch else { throw SQSError.missing("VisibilityTimeout") }
            return Settlement(handle: try fields.lease(of: batch.queue), timeout: seconds ?? 0)
        }
        try settle(results, in: batch.queue)
    }

    private func settle(_ entries: BatchResults<Settlement>, in name: ExactText) throws {
        try requireWork(on: name)
        call.settings(of: name) { settings in
            _ = try queue(name, settings)
            try settle(entries.values, in: name, failures: [:]) { failures in
                entries.map { if let error = failures[$0.handle] { throw error } }.response()
            }
        }
    }

    /// Performs one operation for each distinct timeout. Operations are atomic, so one that finds lost leases is
    /// repeated without them.
    private func settle(
        _ remaining: [Settlement],
        in name: ExactText,
        failures: Failures,
        render: @escaping @Sendable (Failures) -> Response
    ) throws {
        guard let first = remaining.first else { return call.respond { render(failures) } }
        let leases = remaining.filter { $0.timeout == first.timeout }.map(\.lease)
        let operation: ConsumerOperation =
            switch first.timeout {
            case nil: .ack(leases)
            case 0?: .nack(leases, delay: .zero)
            case let seconds?: .extend(leases, duration: .seconds(seconds))
            }
        call.perform(try request(operation, on: name)) { _, _ in
            try settle(remaining.filter { $0.timeout != first.timeout }, in: name, failures: failures, render: render)
        } otherwise: { error in
            guard case .leaseLost(let lost) = error, !lost.isEmpty else { throw Problem(error) }
            call.runAsync {
                let handles = remaining.filter { lost.contains($0.lease) }.map(\.handle)
                let open = try await call.leases.openMessages(for: handles, of: name)
                var failures: Failures = failures
                let retries = remaining.compactMap { entry in
                    guard lost.contains(entry.lease) else { return entry }
                    // In a standard queue, an earlier handle works too, or a slow job would repeat for ever.
                    let mayReplace = entry.replacement == nil && !name.text.isFIFOName
                    if mayReplace, let message = open[entry.handle], !message.isRevoked {
                        let current = Lease(id: message.id, stamp: message.stamp)
                        return Settlement(handle: entry.handle, timeout: entry.timeout, replacement: current)
                    }
                    failures[entry.handle] = Self.failure(of: entry, exists: open[entry.handle] != nil, in: name)
                    return nil
                }
                try settle(retries, in: name, failures: failures, render: render)
            }
        }
    }

    /// Why a lost lease can't be settled; nil if SQS reports success for it.
    private static func failure(of entry: Settlement, exists: Bool, in name: ExactText) -> SQSError? {
        let expired = SQSError(.invalidParameterValue, "The receipt handle has expired. Receive the message again.")
        guard entry.timeout != nil else { return name.text.isFIFOName ? expired : nil }
        guard exists else { return SQSError(.invalidParameterValue, "The message of this receipt handle was deleted.") }
        return name.text.isFIFOName ? expired : SQSError(.messageNotInflight, "The message has become visible again.")
    }
}

extension JSONFields {
    fileprivate func lease(of queue: ExactText) throws -> Lease {
        let handle = try required("ReceiptHandle").utf8
        let prefix = (queue.text + ":").utf8
        guard handle.starts(with: prefix), let lease = String(handle.dropFirst(prefix.count)).flatMap(Lease.init) else {
            throw SQSError(.receiptHandleIsInvalid, "The receipt handle is not from ReceiveMessage on this queue.")
        }
        return lease
    }
}
