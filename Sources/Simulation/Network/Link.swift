import Raft

/// The way from one machine to another.
struct Link {
    /// Requests without an answer, oldest first.
    struct UnderWay {
        var packets: [(packet: Packet, sent: Instant)] = []
        /// The next timeout on the agenda.
        var timeout: Instant?

        /// Returns true if the parcel was under way.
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

    /// Forgets all requests, because a process began or ended.
    mutating func reset() { (append, control) = (UnderWay(), UnderWay()) }
}
