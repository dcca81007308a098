import TandemStorage

/// The boot ids of both nodes in an RPC or reply.
package struct BootMetadata: WireObject, Hashable {
    /// The sender's stored boot ids, newest first. Only the newest is sent if the receiver has already recorded it.
    package var own: [WireID]
    /// The id of the receiver's latest boot that the sender has recorded, if any.
    package var known: WireID?

    package static var empty: Self { Self(own: [], known: nil) }

    package mutating func code(_ field: inout some WireCoder) {
        field("own", &own)
        field("known", &known)
    }

    /// The receiver's latest boot that the sender has recorded, if any.
    static func known(_ note: BootMetadata?, count: UInt64?) -> KnownBoot? {
        guard let count, count > 0 else { return nil }
        return KnownBoot(count: count, id: note?.known?.rawValue ?? 0)
    }

    /// The sender's boot history.
    static func history(_ note: BootMetadata?, count: UInt64) -> BootHistory {
        let ids = note?.own.prefix(BootHistory.idsMax).map { $0.rawValue } ?? []
        return BootHistory(count: count, ids: ids)
    }
}

/// This node's boot history, encoded for RPCs.
struct EncodedBoots: Sendable {
    let history: BootHistory
    private let all: [WireID]
    private let latest: [WireID]

    init(_ history: BootHistory) {
        self.history = history
        all = history.ids.map { WireID($0) }
        latest = Array(all.prefix(1))
    }

    /// - Parameters:
    ///   - known: the receiver's latest boot that this node has recorded.
    ///   - isNoted: whether the receiver has recorded this node's latest boot.
    func note(known: KnownBoot?, isNoted: Bool) -> BootMetadata {
        let id = known.flatMap { $0.id == 0 ? nil : WireID($0.id) }
        return BootMetadata(own: isNoted ? latest : all, known: id)
    }
}
