import TandemRaft

/// A simulated file, with separate page cache and on-disk contents.
struct SimulatedFile: Sendable {
    static let sectorBytes = 512

    /// The contents that reads return.
    private(set) var current: [UInt8] = []
    /// The contents that are guaranteed to survive a power cut.
    private(set) var durable: [UInt8] = []
    /// Sectors written since they last reached the disk.
    private var dirtySectors = RangeSet<Int>()
    private var isSizeDirty = false
    /// How much of the file takes no disk space.
    var holeBytes = 0

    let isDirectory: Bool

    init(isDirectory: Bool = false) { self.isDirectory = isDirectory }

    /// Creates a file whose contents are already durable.
    init(durable bytes: [UInt8]) {
        isDirectory = false
        current = bytes
        durable = bytes
    }

    mutating func write(_ bytes: ArraySlice<UInt8>, at offset: Int) {
        guard !bytes.isEmpty else { return }
        let end = offset + bytes.count
        if current.count < end {
            current += [UInt8](repeating: 0, count: end - current.count)
            isSizeDirty = true
        }
        current.replaceSubrange(offset..<end, with: bytes)
        dirtySectors.insert(contentsOf: offset / Self.sectorBytes..<(end - 1) / Self.sectorBytes + 1)
    }

    mutating func truncate(to size: Int) {
        isSizeDirty = isSizeDirty || size != current.count
        Self.resize(&current, to: size)
    }

    mutating func sync() {
        if isSizeDirty { Self.resize(&durable, to: current.count) }
        for sector in dirtySectors.ranges.joined() { copy(sector, upTo: Self.sectorBytes) }
        forgetDirty()
    }

    /// Marks the dirty sectors clean without syncing them. They remain readable, but never reach the disk.
    mutating func forgetDirty() {
        dirtySectors = RangeSet()
        isSizeDirty = false
    }

    /// Simulates a sync on a full disk, which persists a random subset of the dirty sectors. The others remain
    /// readable, but reach the disk only if they are written again.
    mutating func syncSome(using random: inout SplitMix64) {
        for sector in dirtySectors.ranges.joined() {
            if random.next(below: 2) == 0 { copy(sector, upTo: Self.sectorBytes) }
        }
        dirtySectors = RangeSet()
    }

    /// Simulates a power cut. `fate` decides whether each dirty sector and an unsynced size change survive.
    mutating func loseUnsynced(_ fate: PowerLossEffect, using random: inout SplitMix64) {
        if isSizeDirty, fate == .kept || fate == .drawn && random.next(below: 2) == 0 {
            Self.resize(&durable, to: current.count)
        }
        for sector in dirtySectors.ranges.joined() {
            switch fate {
            case .lost: break
            case .kept: copy(sector, upTo: Self.sectorBytes)
            case .drawn:
                switch random.next(below: 3) {
                case 0: break
                case 1: copy(sector, upTo: Self.sectorBytes)
                default: copy(sector, upTo: Int(random.next(below: UInt64(Self.sectorBytes) + 1)))
                }
            }
        }
        current = durable
        forgetDirty()
    }

    mutating func flip(bit: Int, ofByte offset: Int) {
        let mask = UInt8(1) << UInt8(bit)
        current[offset] ^= mask
        if offset < durable.count { durable[offset] ^= mask }
    }

    private mutating func copy(_ sector: Int, upTo count: Int) {
        let start = sector * Self.sectorBytes
        let end = min(start + count, durable.count, current.count)
        guard start < end else { return }
        durable.replaceSubrange(start..<end, with: current[start..<end])
    }

    private static func resize(_ bytes: inout [UInt8], to size: Int) {
        if size < bytes.count {
            bytes.removeLast(bytes.count - size)
        } else {
            bytes += [UInt8](repeating: 0, count: size - bytes.count)
        }
    }
}

/// The effect of a power loss on unsynced writes and directory entries.
package enum PowerLossEffect: Sendable {
    /// All unsynced changes are lost.
    case lost
    /// All unsynced changes survive.
    case kept
    /// Each unsynced change randomly survives, is lost or is torn.
    case drawn
}
