import Dispatch
import Synchronization
import TandemThreads

extension NATSClient {
    /// Sends a request, and returns the data of its reply.
    func data(from subject: String, _ body: [UInt8], until deadline: MonotonicInstant) async -> Result<[UInt8], Failure>
    {
        await withCheckedContinuation { continuation in
            request(subject, body, until: deadline) { continuation.resume(returning: $0.map(\.data)) }
        }
    }

    /// Sends requests together, and returns the failures by their index.
    func failures(of requests: [(subject: String, body: [UInt8])], until deadline: MonotonicInstant) async -> [Int:
        Failure]
    {
        guard !requests.isEmpty else { return [:] }
        return await withCheckedContinuation { continuation in
            let failures = Collector<Failure>(count: requests.count) { continuation.resume(returning: $0) }
            for (index, each) in requests.enumerated() {
                request(each.subject, each.body, until: deadline) { result in
                    if case .failure(let failure) = result {
                        failures.add(failure, at: index)
                    } else {
                        failures.add(nil, at: index)
                    }
                }
            }
        }
    }

    /// The pause before a retry.
    static func pause(_ time: DispatchTimeInterval = retryPause) async {
        await withCheckedContinuation { continuation in
            DispatchQueue.global().asyncAfter(deadline: .now() + time) { continuation.resume() }
        }
    }
}

/// Calls a function once each of several concurrent operations has reported.
final class Collector<Value: Sendable>: Sendable {
    private let state: Mutex<(missing: Int, values: [Int: Value])>
    private let completion: @Sendable ([Int: Value]) -> Void

    init(count: Int, completion: @escaping @Sendable ([Int: Value]) -> Void) {
        state = Mutex((count, [:]))
        self.completion = completion
    }

    func add(_ value: Value?, at index: Int) {
        let all = state.withLock { state in
            state.missing -= 1
            if let value { state.values[index] = value }
            return state.missing == 0 ? state.values : nil
        }
        if let all { completion(all) }
    }
}
