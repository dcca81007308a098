import TandemBroker
import TandemCoding
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemReplica
import TandemStateMachine

@testable import TandemNodeRuntime

/// A backup file, or frames as kind (1 byte), length (2) and payload. The target adds the checksums and chain values
/// of those, which no mutation would get right.
struct BackupTarget: FuzzTarget {
    var seeds: [[UInt8]] {
        get throws {
            let payloads: [(Entry.Kind, [UInt8])] = [
                (.command, Command.unstampedPayload(of: Draft(sender: "a", recipient: "b", content: "c"))),
                (.record, RecordPayload.unstamped(ConsumerTarget.record.body)),
                (.directive, Directive.retain(RetentionPolicy(maxAge: 1000)).payload),
                (.directive, Directive.forget(through: 1).payload),
            ]
            let entries = payloads.enumerated().map { offset, part in
                let id = EntryID(term: Term(1), index: LogIndex(UInt64(offset + 1)))
                return Entry(id: id, kind: part.0, payload: part.1, chain: .empty)
            }
            let whole = try seed(entries, trimmed: 0)
            return [whole, try seed(entries, trimmed: 2), try file(of: whole)]
        }
    }

    private func seed(_ entries: [Entry], trimmed: Int) throws -> [UInt8] {
        var state = ReplicatedState()
        for entry in entries.prefix(trimmed) { try state.apply(entry) }
        let header = BackupHeader(
            format: .latest,
            cluster: ClusterID(high: 1, low: 2),
            epoch: 0,
            base: entries.prefix(trimmed).last?.id ?? .zero,
            baseChain: .empty,
            lastIndex: UInt64(entries.count),
            createdAt: 1,
            estimatedBytes: 1
        )
        let frames: [(BackupFrame.Kind, [UInt8])] = [
            (.header, header.encoded), (.state, trimmed == 0 ? [] : state.encodedAsBase),
            (.entries, EntryCoding.encode(Array(entries.dropFirst(trimmed)))), (.end, []),
        ]
        var bytes: [UInt8] = []
        for (kind, payload) in frames {
            bytes.append(kind.rawValue)
            bytes.append(littleEndian: UInt16(payload.count))
            bytes += payload
        }
        return bytes
    }

    func parse(_ input: [UInt8]) throws {
        let bytes = input.starts(with: BackupFrame.magic) ? input : try file(of: input)
        var restorer = BackupRestorer()
        // The two parts exercise the parser's buffer.
        try restorer.read(Array(bytes[..<(bytes.count / 2)]))
        try restorer.read(Array(bytes[(bytes.count / 2)...]))
        _ = try restorer.finish()
    }

    private func file(of frames: [UInt8]) throws -> [UInt8] {
        var reader = ByteReader(frames[...])
        var file = BackupFrame.magic
        var checksum = CRC32C()
        var chain = ChainValue.empty
        while !reader.isAtEnd {
            guard let kind = BackupFrame.Kind(rawValue: UInt8(try reader.number(bytes: 1))) else { throw Rejected() }
            var payload = Array(try reader.take(Int(try reader.number(bytes: 2))))
            if kind == .entries, let entries = EntryCoding.decode(payload[...]) {
                let chained = entries.map { old in
                    let new = Entry(
                        id: old.id,
                        kind: old.kind,
                        continues: old.continues,
                        payload: old.payload,
                        after: chain
                    )
                    chain = new.chain
                    return new
                }
                payload = EntryCoding.encode(chained)
            }
            file += BackupFrame(kind: kind, payload: payload).encoded(updating: &checksum)
        }
        return file
    }
}
