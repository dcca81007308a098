import TandemRaft

/// Adapts `SplitMix64` to `RandomNumberGenerator`, for tests that use the standard library's random functions.
package struct SeededGenerator: RandomNumberGenerator, Sendable {
    private var numbers: SplitMix64

    package init(seed: UInt64) { numbers = SplitMix64(seed: seed) }

    package mutating func next() -> UInt64 { numbers.next() }
}
