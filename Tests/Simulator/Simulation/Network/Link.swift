import TandemRaft

/// A one-way network link between two machines.
struct Link {
    /// In-flight requests, oldest first.
    struct UnderWay {
        var packets: [(packet: Packet, sent: Instant)] = []
        /// The next scheduled timeout.
        var timeout: Instant?

        /// Returns true if the packet was in flight.
        mutating func finish(_ packet: Packet) -> Bool {
            guard let place = packets.firstIndex(where: { $0.packet === packet }) else { return false }
            packets.remove(at: place)
            return true
        }
    }

    private var append = UnderWay()
    private var control = UnderWay()
    /// Whether the link is cut.
    var isCut = false
    /// When the link was last cut or restored.
    var troubled: Instant = .zero
    var random: SplitMix64

    init(_ random: SplitMix64) { self.random = random }

    subscript(lane: RPCRequest.Lane) -> UnderWay {
        _read { if lane == .append { yield append } else { yield control } }
        _modify { if lane == .append { yield &append } else { yield &control } }
    }

    /// Drops all requests when a process starts or exits.
    mutating func reset() { (append, control) = (UnderWay(), UnderWay()) }
}
