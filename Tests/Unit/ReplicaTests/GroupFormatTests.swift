import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import XCTest

@testable import TandemReplica

final class GroupFormatTests: XCTestCase {
    func testGroupAndPriorityAreRefusedOnEveryPathInFormat3() throws {
        var replica = try TestReplica(["a"], format: .third)
        replica.core.context.step(.campaign)
        for _ in 0..<3 {
            replica.turn()
            try replica.writeAll()
        }
        var drafts: [Draft] = Array(repeating: Draft(sender: "a", recipient: "b", content: "c"), count: 2)
        drafts[0].group = "g"
        drafts[1].priority = 4
        let writes = Told<WriteOutcome>()
        let calls = Told<ConsumerOutcome>()
        for draft in drafts {
            let payloads: [[UInt8]] = Command.unstampedPayloads(of: [draft])
            let write = ClientWrite(
                payloads: payloads,
                key: nil,
                copies: 1,
                holdUntil: replica.now,
                completion: writes.record
            )
            replica.turn(.write(write))
            let requests: [ConsumerRequest] = [
                .schedule([(draft, .after(.seconds(1)))]), .consumer("b", .ackThrough(1, from: 0, send: payloads)),
            ]
            for request in requests {
                let id = UInt64(calls.all.count)
                let call = ConsumerCall(
                    id: id,
                    request: request,
                    now: replica.now,
                    hold: .zero,
                    completion: calls.record
                )
                replica.turn(.consumers(.call(call)))
            }
        }
        let refusal = NotAccepted.notKnownToAll(.groups)
        XCTAssertEqual(writes.all.count { if case .notAccepted(refusal) = $0 { true } else { false } }, 2)
        XCTAssertEqual(calls.all.count { if case .notAccepted(refusal) = $0 { true } else { false } }, 4)
    }
}
