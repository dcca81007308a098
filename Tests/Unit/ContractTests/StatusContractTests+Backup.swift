import APITestSupport
import HTTPTypes
import TandemMessageQueries
import TandemNodeRuntime
import TandemReplica

extension StatusContractTests {
    private struct OneByte: BackupStream {
        func next(_ completion: @escaping @Sendable ([UInt8], Bool) -> Void) { completion([1], true) }
        func confirmSent() {}
    }

    static var backupWays: [String: (ContractNode) throws -> Reply] {
        let outcomes: [String: BackupOutcome?] = [
            "200": .started(OneByte()), "429": .busy, "500": .failed(.storage("corrupt")),
            "503": .notAccepted(.noPrimary), "504": nil,
        ]
        return outcomes.mapValues { outcome in
            { node in
                node.replica.update { $0.backupOutcome = outcome }
                return try node.ask(.get, "/backup")
            }
        }
    }
}
