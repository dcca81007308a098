import Dispatch
import TandemRaft

/// Encodes and decodes large RPCs on separate threads. That takes milliseconds per MiB, and would delay heartbeats.
enum CodecWorkers {
    static let queue = DispatchQueue(label: "tandem.peer-coding", attributes: .concurrent)
    /// Smaller requests are encoded and decoded on the calling thread.
    static let largeBytes = 64 << 10
}

extension RPCRequest {
    /// Whether the request is slow to encode.
    var isLarge: Bool {
        switch self {
        case .appendEntries(let append):
            var bytes = 0
            return append.entries.contains { entry in
                bytes += entry.payload.count
                return bytes >= CodecWorkers.largeBytes
            }
        case .installSnapshot(let install): return install.snapshot.state.count >= CodecWorkers.largeBytes
        case .requestVote, .heartbeat, .readIndex, .timeoutNow: return false
        }
    }
}
