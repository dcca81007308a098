package import Messaging
package import Raft
package import Storage

/// Everything that a replica reacts to.
package enum ReplicaInput: Sendable {
    case write(ClientWrite)
    case read(ClientRead)
    case whenApplied(AppliedWaiter)
    case awaitPrimary(PrimaryWaiter)
    indirect case consumers(ConsumerInput)

    case transfer(to: NodeID?, completion: @Sendable (TransferOutcome) -> Void)
    case change(MembershipChange, completion: @Sendable (MembershipOutcome) -> Void)
    case promote(Promotion, completion: @Sendable (PromotionOutcome) -> Void)
    case retain(RetentionPolicy, completion: @Sendable (DirectiveOutcome) -> Void)
    case revoke(Revocation, completion: @Sendable (DirectiveOutcome) -> Void)

    case inboundRPC(InboundRPC)
    case rpcCompletion(RPCCompletion)
    /// An answer from a peer whose latest start had to be recorded first.
    case inboundReply(InboundReply)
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
    case diskWork(DiskWork.Outcome)
    /// The node can't go on, for this reason.
    case failed(String)

    /// Peers can't reach this node any more.
    case leave
}
