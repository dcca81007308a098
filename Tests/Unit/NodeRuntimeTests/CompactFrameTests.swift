import TandemBroker
import TandemCoding
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

final class CompactFrameTests: XCTestCase {
    private typealias Request = RequestEnvelope<ReplicateBody>
    private typealias Reply = ReplyEnvelope<ReplicateReplyBody>

    /// Both examples have every field, in the order of encoding.
    private let request = """
        {"cluster":"00000000000000010000000000000002","from":{"id":"a","incarnation":"ffffffffffffffff"},\
        "to":{"id":"b","incarnation":"0000000000000003"},"epoch":{"number":4,"id":"5","parent":"6","fork":7},\
        "boot":8,"knownBoot":9,"starts":{"own":["000000000000000a"],"known":"000000000000000b"},\
        "hlc":"000000000000000c","clock":{"sent":13,"note":{"exchange":{"sent":14,"received":15,"answered":16,\
        "returned":17},"offsets":{"c":-18}}},"url":"http://a","addresses":{"c":"http://c"},"body":{"append":{\
        "term":19,"previousTerm":20,"previousIndex":21,"previousChain":22,"commit":23,"entries":[1],\
        "entryBytes":24},"heartbeat":{"term":25,"commit":26,"leaderCommit":27,"round":28,"pause":29,\
        "mark":{"term":30,"index":31,"chain":32},"verdict":"open"}}}
        """
    private let reply = """
        {"from":{"id":"b","incarnation":"0000000000000001"},"epoch":{"number":2,"id":"3","parent":"4","fork":5},\
        "boot":6,"knownBoot":7,"starts":{"own":[]},"hlc":"0000000000000008","diskFull":true,"roomBytes":9,\
        "indexLags":true,"clock":{"received":10,"answered":11},"addresses":{},"reads":3,"removed":false,\
        "besideAnother":true,"body":{"append":{"term":12,"match":13,"rejected":14,"hintTerm":15,"hintIndex":16},\
        "heartbeat":{"term":17,"round":18,"equalThrough":19,"different":{"term":20,"index":21,"chain":22},"own":23,\
        "end":{"term":24,"index":25,"chain":26}}}}
        """

    private func frame<Value: WireValue>(_ type: Value.Type, _ json: String) throws -> [UInt8] {
        let frame = try CompactFrame.encode(WireJSON.decode(type, from: Array(json.utf8)))
        let decoded = try CompactFrame.decode(type, from: frame).0
        XCTAssertEqual(String(decoding: try WireJSON.encode(decoded), as: UTF8.self), json)
        return frame
    }

    func testFrameLayoutMatchesRecordedChecksums() throws {
        let frames = try [frame(Request.self, request), frame(Reply.self, reply)]
        let checksums: [UInt32] = frames.map { $0.littleEndian(at: $0.count - 4) }
        XCTAssertEqual(checksums, [4_176_075_871, 2_678_885_798], "a changed layout needs a new CompactMediaType.name")
    }

    func testEveryCorruptedOrTruncatedFrameIsRejected() throws {
        let frame = try frame(Request.self, request)
        for position in frame.indices {
            var corrupted = frame
            corrupted[position] ^= 0x10
            XCTAssertThrowsError(try CompactFrame.decode(Request.self, from: corrupted))
            XCTAssertThrowsError(try CompactFrame.decode(Request.self, from: Array(frame[..<position])))
        }
        XCTAssertThrowsError(try CompactFrame.decode([WireID].self, from: CompactFrame.encode(UInt32.max)))
    }

    func testEnvelopeHeaderDecodesWithoutBody() throws {
        let (header, _) = try WireJSON.decodeHead(EnvelopeHeader.self, of: frame(Request.self, request))
        XCTAssertEqual(header.cluster, ClusterID(high: 1, low: 2))
        XCTAssertEqual(header.to, MemberIdentity(id: "b", incarnation: 3))
    }
}
