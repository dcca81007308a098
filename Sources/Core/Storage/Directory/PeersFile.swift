import TandemCoding
import TandemRaft

/// The format of the file `peers`, which is stored twice (`MirroredFile`).
///
///      0  magic "TandemP1"                       8
///      8  version                                4
///     12  number of peers                        4
///     16  incarnation of this node               8
///     24  sequence number                        8
///     32  per peer: incarnation 8, boot count 8, name length 4, name
///      …  per peer: kind 4, URL length 4, URL    kind 0xFFFFFFFF: unknown
///      …  per peer: boot ID 8                    zero: unknown
///      …  CRC-32C of preceding bytes             4
///
/// Earlier releases neither write nor read the kinds, URLs and boot IDs.
struct PeersFile: MirroredFileContent {
    static let path = "peers"
    private static let fixedBytes = 32
    private static let format = FileFormat(magic: "TandemP1", fixedBytes: fixedBytes)

    var incarnation: Incarnation
    var number: UInt64 = 0
    /// The latest recorded boot of each incarnation of each peer.
    var boots: [PeerBootRecord] = []

    func encoded() -> [UInt8] {
        var bytes = Self.format.start
        bytes.append(littleEndian: UInt32(boots.count))
        bytes.append(littleEndian: incarnation.rawValue)
        bytes.append(littleEndian: number)
        for peer in boots {
            bytes.append(littleEndian: peer.peer.incarnation.rawValue)
            bytes.append(littleEndian: peer.start.count)
            bytes.append(peer.peer.id.rawValue, lengthBytes: 4)
        }
        for peer in boots {
            bytes.append(littleEndian: peer.member.map { UInt32($0.kind.rawValue) } ?? .max)
            bytes.append(peer.member?.url ?? "", lengthBytes: 4)
        }
        for peer in boots { bytes.append(littleEndian: peer.start.id) }
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes
    }

    static func decode(_ bytes: [UInt8]) throws(StorageError) -> PeersFile {
        try format.check(bytes, at: path)
        var file = PeersFile(incarnation: Incarnation(bytes.word(at: 16)), number: bytes.word(at: 24))
        var reader = ByteReader(bytes[fixedBytes..<bytes.count - 4])
        do throws(ByteCodingError) {
            for _ in 0..<bytes.littleEndian(at: 12, as: UInt32.self) {
                let incarnation = Incarnation(try reader.number(bytes: 8))
                let start = KnownBoot(count: try reader.number(bytes: 8))
                let peer = MemberIdentity(id: NodeID(try reader.text(lengthBytes: 4)), incarnation: incarnation)
                file.boots.append(PeerBootRecord(peer: peer, start: start))
            }
            if !reader.isAtEnd { try file.decodeContacts(from: &reader) }
        } catch {
            throw .damaged(path, at: reader.position, "\(error)")
        }
        return file
    }

    private mutating func decodeContacts(from reader: inout ByteReader) throws(ByteCodingError) {
        for place in boots.indices {
            let peer = boots[place].peer
            let kind = UInt8(exactly: try reader.number(bytes: 4)).flatMap(Membership.Member.Kind.init)
            let url = try reader.text(lengthBytes: 4)
            boots[place].member = kind.map { .init(id: peer.id, kind: $0, incarnation: peer.incarnation, url: url) }
        }
        guard !reader.isAtEnd else { return }
        for place in boots.indices { boots[place].start.id = try reader.number(bytes: 8) }
    }
}
