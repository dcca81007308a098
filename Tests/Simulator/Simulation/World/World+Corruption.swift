import TandemRaft
import TandemSimulatedDisk
import TandemStorage

// Disk corruption: flipped bits, and processes whose log is unreadable.
extension World {
    // MARK: Bit flips

    /// Flips one bit on this machine's disk, unless that would destroy data that no other disk has.
    func flip(_ machine: Machine, _ target: InjectedFault.FlipTarget, _ number: Int) {
        switch target {
        case .log: flipLog(of: machine, number)
        case .vote:
            guard let bytes = machine.disk.bytes(of: "vote") else { return }
            let copies = [bytes.prefix(512), bytes.dropFirst(4096)]
            guard bytes.count == 4608, Array(copies[0]) == Array(copies[1]) else { return }
            let offset = number % 1024
            flip(machine, "vote", (offset < 512 ? 0 : 4096 - 512) + offset, number)
        case .base:
            let path = number % 2 == 0 ? "base" : "base.copy"
            guard let bytes = machine.disk.bytes(of: path), bytes == machine.disk.bytes(of: "base"),
                bytes == machine.disk.bytes(of: "base.copy")
            else { return }
            flip(machine, path, number / 2 % bytes.count, number)
        case .derived:
            let paths = machine.derivedFiles
            guard !paths.isEmpty else { return }
            let path = paths[number % paths.count]
            guard let count = machine.disk.bytes(of: path)?.count, count > 0 else { return }
            flip(machine, path, number / paths.count % count, number)
        }
    }

    private func flip(_ machine: Machine, _ path: String, _ offset: Int, _ number: Int) {
        statistics.count(.flip)
        trace("\(machine.id): bit \(number % 8) of byte \(offset) of \(path) turns over")
        machine.disk.flip(bit: number % 8, ofByte: offset, in: path)
    }

    /// Flips a bit in the log, but not in its last batch, where corruption looks like a torn write. The entire log must
    /// be committed, and present on another intact disk.
    private func flipLog(of machine: Machine, _ number: Int) {
        let last = oracle.lastStored(on: machine.number)
        guard knobs.trimAfter == 0, oracle(of: machine).committed.holds(last), !machine.isWiped,
            machines.contains(where: { other in
                other.number != machine.number && other.kind != .witness && other.corruptAt == nil && !other.isWiped
                    && oracle(of: machine).committed.membership.recognizes(other.identity)
                    && oracle.holds(last, on: other.number)
            })
        else { return }
        let files = machine.vouched.sorted { $0.key < $1.key }.filter { $0.value > 0 }
        let total = files.reduce(0) { $0 + $1.value }
        guard total > 0 else { return }
        var place = number % total
        for (path, count) in files {
            if place < count {
                guard (machine.disk.bytes(of: path)?.count ?? 0) > place else { return }
                machine.corruptAt = now
                return flip(machine, path, place, number)
            }
            place -= count
        }
    }

    // MARK: Repair

    /// Whether the two machines can reach each other.
    func isConnected(_ one: Machine, _ other: Machine) -> Bool {
        !links[one.number][other.number].isCut && !links[other.number][one.number].isCut
    }

    /// Starts the scrubber of a process that has opened its directory. Returns true if the replica can start
    /// immediately. A node with a corrupt log must wait, because it can't tell which entries it has acknowledged.
    func startScrubbing(_ machine: Machine, _ directory: DataDirectory) -> Bool {
        machine.scrubber = machine.process.map(SimulatedScrubber.init)
        // A startup from a checkpoint does not read the whole log, so it can't prove that the log is intact.
        if !directory.recovered.corruption.isEmpty {
            machine.vouched = [:]
        } else if directory.recovered.checkpoint == nil {
            machine.corruptAt = nil
        }
        return directory.log.corruption.lostRanges.isEmpty
    }
}
