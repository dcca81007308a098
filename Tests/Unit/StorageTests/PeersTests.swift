import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemStorage

/// Tests the recorded boots of peers, which detect a peer that has lost state (Pitfalls.md B18).
final class PeersTests: StorageTestCase {
    private let b = Membership.Member(id: "b", kind: .voter, incarnation: 21, url: "http://b:1")
    private let c = Membership.Member(id: "c", kind: .witness, incarnation: 31, url: "http://c:1")

    private func start(_ count: UInt64, of member: Membership.Member) -> PeerBootRecord {
        PeerBootRecord(peer: member.identity, start: KnownBoot(count: count), member: member)
    }

    /// A clone with the same boot count as the original has different boot IDs.
    func testB18CloneIsDetectedByBootID() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        let common = BootHistory(count: 2, ids: [72, 71])
        XCTAssertEqual(try directory.persistPeer(b, common), .current)
        let original = common.next(id: 73)
        let copy = common.next(id: 83)
        XCTAssertEqual(directory.compareBoots(of: b.identity, original), .newBoot)
        XCTAssertEqual(try directory.persistPeer(b, original), .current)
        let noted = KnownBoot(count: 3, id: 73)
        for later in [copy, copy.next(id: 84), copy.next(id: 84).next(id: 85), common] {
            XCTAssertEqual(directory.compareBoots(of: b.identity, later), .lacks(noted))
            XCTAssertEqual(try directory.persistPeer(b, later), .lacks(noted))
        }
        let again = try openFormed(disk.reboot(.lost))
        XCTAssertEqual(again.recordedBoot(of: b.identity), noted)
        XCTAssertEqual(again.compareBoots(of: b.identity, copy), .lacks(noted))
        XCTAssertEqual(again.compareBoots(of: b.identity, original.next(id: 74)), .newBoot)
    }

    /// Earlier releases have only a boot count.
    func testBootsWithoutIDsAreComparedByCount() throws {
        let directory = try openFormed(FaultyDisk(seed: 1))
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 2)), .current)
        XCTAssertEqual(directory.compareBoots(of: b.identity, BootHistory(count: 2)), .current)
        XCTAssertEqual(directory.compareBoots(of: b.identity, BootHistory(count: 2, ids: [72])), .newBoot)
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 3, ids: [73])), .current)
        // The peer is downgraded to such a release, then upgraded again.
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 4)), .current)
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 5, ids: [75])), .current)
        XCTAssertEqual(directory.recordedBoot(of: b.identity), KnownBoot(count: 5, id: 75))
    }

    /// The recent boot IDs fit in the vote file even with the longest node name.
    func testRecentBootIDsArePersisted() throws {
        let disk = FaultyDisk(seed: 1)
        for start in 1...60 {
            let directory = try open(disk, start: UInt64(start))
            XCTAssertEqual(directory.recovered.boots.count, UInt64(start))
            let kept = (1...start).reversed().prefix(BootHistory.idsMax).map(UInt64.init)
            XCTAssertEqual(directory.recovered.boots.ids, kept)
            try directory.close()
        }
        let directory = try openFormed(disk)
        let vote = HardState(term: 7, vote: NodeID(String(repeating: "v", count: 64)))
        try directory.persist([Persist(token: PersistToken(1), hardState: vote)])
        let again = try openFormed(disk.reboot(.lost))
        XCTAssertEqual(again.hardState, vote)
        XCTAssertEqual(again.recovered.boots.ids.dropFirst(2).first, 60)
    }

    func testB18StalePeerDirectoryIsDetected() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        XCTAssertEqual(directory.recovered.peerBoots, [])
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 4)), .current)
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 4)), .current)
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 3)), .lacks(KnownBoot(count: 4)))
        XCTAssertEqual(try directory.persistPeer(c, BootHistory(count: 1)), .current)
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 7)), .current)
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 6)), .lacks(KnownBoot(count: 7)))
        let again = try openFormed(disk.reboot(.lost))
        XCTAssertEqual(Set(again.recovered.peerBoots), [start(7, of: b), start(1, of: c)])
        XCTAssertEqual(try again.persistPeer(b, BootHistory(count: 6)), .lacks(KnownBoot(count: 7)))
        XCTAssertEqual(try again.persistPeer(b, BootHistory(count: 8)), .current)
    }

    func testB18DirectoryMarkedStaleStaysUnusableAfterRestart() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        XCTAssertNil(directory.obstacle)
        try directory.persistOutdated()
        XCTAssertNotNil(directory.obstacle)
        let again = try openFormed(disk.reboot(.lost))
        XCTAssertNotNil(again.obstacle)
        XCTAssertNotNil(again.recovered.lostFrom)
        XCTAssertNotNil(try openFormed(disk.reboot(.lost).reboot(.lost)).obstacle)
    }

    /// A new incarnation is a new directory with its own boot count. The old incarnation's count is kept.
    func testEachIncarnationOfAPeerHasItsOwnBootCount() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        let other = Membership.Member(id: "b", kind: .voter, incarnation: 22, url: "http://b:2")
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 9)), .current)
        XCTAssertEqual(try directory.persistPeer(other, BootHistory(count: 1)), .current)
        XCTAssertEqual(
            try openFormed(disk.reboot(.lost)).persistPeer(b, BootHistory(count: 8)),
            .lacks(KnownBoot(count: 9))
        )
    }

    func testRecordingAKnownBootAgainWritesNothing() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        _ = try directory.persistPeer(b, BootHistory(count: 2))
        let operations = disk.operations
        _ = try directory.persistPeer(b, BootHistory(count: 2))
        _ = try directory.persistPeer(b, BootHistory(count: 1))
        XCTAssertEqual(disk.operations, operations)
    }

    /// A boot that was being persisted during the crash may or may not survive.
    func testRecordedBootsSurvivePowerCutAtEveryOperation() throws {
        try skipUnlessExhaustive()
        let notes = [(b, 1), (c, 5), (b, 2), (c, 6), (b, 9)] as [(Membership.Member, UInt64)]
        let rehearsal = FaultyDisk(seed: 0)
        let formed = try openFormed(rehearsal)
        let before = rehearsal.copy()
        let start = rehearsal.operations
        for (peer, boot) in notes { _ = try formed.persistPeer(peer, BootHistory(count: boot)) }
        let opening = before.copy()
        _ = try openFormed(opening)
        for operation in opening.operations + 1...opening.operations + rehearsal.operations - start {
            for fault in [FaultyDisk.Fault.powerCutBefore, .powerCutAfter, .powerCutWithin] {
                for fate in [PowerLossEffect.lost, .kept, .drawn] {
                    let disk = before.copy()
                    disk.inject(fault, at: operation)
                    let directory = try openFormed(disk)
                    var noted: [Membership.Member: UInt64] = [:]
                    var next: (Membership.Member, UInt64)?
                    for (peer, boot) in notes {
                        next = (peer, boot)
                        guard (try? directory.persistPeer(peer, BootHistory(count: boot))) != nil else { break }
                        noted[peer] = boot
                    }
                    var possible = noted
                    if let (peer, boot) = next { possible[peer] = boot }
                    let found = try openFormed(disk.reboot(fate)).recovered.peerBoots
                    let boots = Dictionary(
                        uniqueKeysWithValues: try found.map { (try XCTUnwrap($0.member), $0.start.count) }
                    )
                    XCTAssertTrue([noted, possible].contains(boots), "\(operation) \(fault) \(fate): \(boots)")
                }
            }
        }
    }

    func testBitFlipInPeersFileIsRepairedFromMirror() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        _ = try directory.persistPeer(b, BootHistory(count: 3))
        _ = try directory.persistPeer(c, BootHistory(count: 4))
        try directory.close()
        let durable = disk.copy()
        for path in ["peers", "peers.copy"] {
            for offset in 0..<(durable.bytes(of: path)?.count ?? 0) {
                let copy = durable.copy()
                copy.flip(bit: offset % 8, ofByte: offset, in: path)
                let again = try openFormed(copy)
                XCTAssertEqual(again.recovered.corruption, [Corruption(file: path, offset: 0)])
                XCTAssertEqual(again.recovered.peerBoots, [start(3, of: b), start(4, of: c)])
                XCTAssertEqual(copy.bytes(of: path), durable.bytes(of: path), "repaired")
            }
        }
        for path in ["peers", "peers.copy"] { durable.flip(bit: 0, ofByte: 20, in: path) }
        assertThrows("damaged", try openFormed(durable))
    }

    /// Earlier releases did not record a peer's URL.
    func testPeersFileFromEarlierReleaseIsReadable() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        _ = try directory.persistPeer(b, BootHistory(count: 3))
        try directory.close()
        var bytes = try XCTUnwrap(disk.bytes(of: "peers"))
        // Remove the kind, URL length, URL, boot ID and checksum.
        bytes.removeLast(8 + b.url.utf8.count + 8 + 4)
        var checksum = CRC32C()
        checksum.update(bytes)
        for place in 0..<4 { bytes.append(UInt8(truncatingIfNeeded: checksum.value >> UInt32(8 * place))) }
        for path in ["peers", "peers.copy"] { disk.plant(bytes, at: path) }
        let again = try openFormed(disk)
        XCTAssertEqual(again.recovered.peerBoots, [PeerBootRecord(peer: b.identity, start: KnownBoot(count: 3))])
        XCTAssertEqual(try again.persistPeer(c, BootHistory(count: 1)), .current)
        let notes = [PeerBootRecord(peer: b.identity, start: KnownBoot(count: 3)), start(1, of: c)]
        XCTAssertEqual(try openFormed(disk.reboot(.lost)).recovered.peerBoots, notes)
        XCTAssertEqual(try again.persistPeer(b, BootHistory(count: 4)), .current)
        XCTAssertEqual(Set(try openFormed(disk.reboot(.lost)).recovered.peerBoots), [start(4, of: b), notes[1]])
    }

    func testPersistPeerFailsOnFullDiskAndCanBeRetried() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        disk.setCapacity(0)
        assertThrows("diskFull", try directory.persistPeer(b, BootHistory(count: 3)))
        disk.setCapacity(nil)
        XCTAssertEqual(try directory.persistPeer(b, BootHistory(count: 3)), .current)
        XCTAssertEqual(try openFormed(disk.reboot(.lost)).recovered.peerBoots, [start(3, of: b)])
    }
}
