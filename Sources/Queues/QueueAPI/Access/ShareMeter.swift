import Synchronization
import TandemBroker
import TandemConsumers

/// Remembers how much of the state each prefix uses, because measuring it for every request would be too slow. Only an
/// operator can create a prefix, which bounds their number.
final class ShareMeter: Sendable {
    private struct Sample {
        let bytes: Int
        let stateBytes: Int
        let time: ContinuousClock.Instant = .now
    }

    private static let lifetime: Duration = .seconds(1)
    /// A larger change of the whole state ends a sample's lifetime early.
    private static let driftBytesMax: Int = 256 << 10

    private let samples: Mutex<[ExactText: Sample]> = Mutex([:])
    private let measure: @Sendable (ConsumerSnapshot, _ prefix: ExactText) -> Int

    init(measure: @escaping @Sendable (ConsumerSnapshot, _ prefix: ExactText) -> Int) { self.measure = measure }

    func bytes(inside prefix: ExactText, of snapshot: ConsumerSnapshot) -> Int {
        let stateBytes = snapshot.state.encodedSize
        if let sample = samples.withLock({ $0[prefix] }), .now < sample.time + Self.lifetime,
            abs(stateBytes - sample.stateBytes) < Self.driftBytesMax
        {
            return sample.bytes
        }
        let sample = Sample(bytes: measure(snapshot, prefix), stateBytes: stateBytes)
        samples.withLock { $0[prefix] = sample }
        return sample.bytes
    }
}
