package import Messaging
package import Raft
package import Storage

/// Everything that a replica reacts to. Large cases are indirect, so that queueing a write copies little.
package enum ReplicaInput: Sendable {
    case write(ClientWrite)
    case read(ClientRead)
    case whenApplied(AppliedWaiter)
    case awaitPrimary(PrimaryWaiter)
    indirect case consumers(ConsumerInput)

    case transfer(to: NodeID?, completion: @Sendable (TransferOutcome) -> Void)
    indirect case change(MembershipChange, completion: @Sendable (MembershipOutcome) -> Void)
    case promote(Promotion, completion: @Sendable (PromotionOutcome) -> Void)
    case retain(RetentionPolicy, completion: @Sendable (DirectiveOutcome) -> Void)
    indirect case revoke(Revocation, completion: @Sendable (DirectiveOutcome) -> Void)

    indirect case inboundRPC(InboundRPC)
    indirect case rpcCompletion(RPCCompletion)
    /// An answer from a peer whose latest start had to be recorded first.
    indirect case inboundReply(InboundReply)
    /// A connection to this peer was refused: nobody listens there.
    case connectionRefused(NodeID)
    /// The answer to `ReplicaShell.ask(whoIsAt:)`.
    case ownAddress(AddressProbeResult, at: String)
    case claimed(Claim)

    /// Everything up to this token is on disk.
    case persisted(PersistToken)
    /// How much room the disk has. A write that found no room, or no file descriptor, waits until there is.
    case diskSpace(DiskSpace)
    case health(LogHealth)
    indirect case diskWork(DiskWork.Outcome)
    /// The node can't go on, for this reason.
    case failed(String)

    /// Peers can't reach this node any more.
    case leave
}
