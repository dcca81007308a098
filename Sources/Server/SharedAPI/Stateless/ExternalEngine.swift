package import TandemBroker
package import TandemMessageQueries

/// A message store that runs in other processes, and is partitioned by recipient.
package protocol ExternalEngine: MessageLog, MessageSource, TokenAuthority {
    /// The latest known state. It does not block.
    var status: EngineStatus { get }
    /// The routes below `/consumers` that the engine supports.
    func consumerRoutes(messages: MessageHandler, authorizer: Authorizer?) -> [Route]
    /// The counts of each consumer that responds.
    func queueCounts() async -> [QueueCounts]
}

/// `dead` is nil if the partition of the dead letters does not respond.
package typealias QueueCounts = (consumer: String, unread: UInt64, dead: UInt64?)

extension ExternalEngine {
    package var source: any MessageSource { self }

    /// No token is ever revoked, because revocations need a Tandem cluster's log.
    package var revocations: KnownRevocations { noRevocations }
}

private let noRevocations = KnownRevocations(isComplete: true)

package struct EngineStatus: Sendable {
    let isConnected: Bool
    /// Why no request can be served; nil if some can.
    let unreadiness: String?
    /// Whether every partition lacks the space for new messages.
    let isFull: Bool
    let partitions: [GatewayStatus.Partition]
    let account: GatewayStatus.Account?
    let problems: [String]
    let warnings: [String]

    package init(
        isConnected: Bool,
        unreadiness: String?,
        isFull: Bool,
        partitions: [GatewayStatus.Partition],
        account: GatewayStatus.Account?,
        problems: [String],
        warnings: [String]
    ) {
        self.isConnected = isConnected
        self.unreadiness = unreadiness
        self.isFull = isFull
        self.partitions = partitions
        self.account = account
        self.problems = problems
        self.warnings = warnings
    }
}
