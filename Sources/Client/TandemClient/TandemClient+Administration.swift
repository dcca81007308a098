import HTTPTypes
public import TandemAPI

extension TandemClient {
    /// Transfers leadership, for example before maintenance. Requests wait during the transfer.
    ///
    /// ```swift
    /// let primary = try await client.transferPrimary(to: "b")
    /// print(primary.url)
    /// ```
    ///
    /// - Parameter node: The voter to become primary, or nil to let the primary choose.
    /// - Returns: The resulting primary. The call also succeeds if `node` was already the primary.
    /// - Throws: `.outcomeUnknown` if the change may have been applied. Any other code means that it was not.
    @discardableResult
    public func transferPrimary(to node: String? = nil) async throws(TandemError) -> ClusterStatus.Leader {
        try await write(.post, "/leader", node.map { ["to": $0] } ?? [:], as: LeaderReport.self).leader
    }

    /// Forces a node to become primary after a loss of quorum. Create the client with only that node's URL.
    ///
    /// ```swift
    /// let survivor = TandemClient(urls: ["http://127.0.0.1:12346"])
    /// let epoch = try await survivor.status().cluster.epoch
    /// try await survivor.promote(in: epoch)
    /// ```
    ///
    /// - Parameters:
    ///   - epoch: The epoch from the node's status. The node rejects any other value.
    ///   - acceptingLoss: Whether to proceed even if the node may lack acknowledged messages. If false, the error
    ///     reports which ids are at risk.
    /// - Throws: `.outcomeUnknown` if the change may have been applied. Any other code means that it was not.
    @discardableResult
    public func promote(in epoch: UInt64, acceptingLoss: Bool = false) async throws(TandemError) -> PromotionReport {
        var call = Call(.post, "/promote", isWrite: true)
        call.isAboutNode = true
        call.body = try Self.encode(PromotionRequest(epoch: epoch, acceptLoss: acceptingLoss))
        return try await result(of: call, as: PromotionReport.self)
    }
}

/// The body of `POST /promote`.
private struct PromotionRequest: Encodable {
    var epoch: UInt64
    var acceptLoss: Bool
}

extension TandemClient {
    /// Returns the cluster's members, as reported by the first node that responds.
    public func members() async throws(TandemError) -> [ClusterMember] {
        try await result(of: Call(.get, "/members", isWrite: false), as: MemberList.self).members
    }

    /// Adds a node that was started with `--join` as a learner. It becomes a voter later, at its own request or through
    /// `setKind(of:to:)`. The call is idempotent: an existing member keeps its kind.
    ///
    /// ```swift
    /// let status = try await client.status(of: "http://10.0.0.4:12345")
    /// if let incarnation = status.node.incarnation {
    ///     try await client.addMember(status.node.id, url: status.node.url, incarnation: incarnation)
    /// }
    /// ```
    ///
    /// - Throws: `.outcomeUnknown` if the change may have been applied. Any other code means that it was not.
    @discardableResult
    public func addMember(
        _ id: String,
        url: String,
        incarnation: String
    ) async throws(TandemError) -> ClusterMember {
        try await change(MemberRequest(id: id, url: url, incarnation: incarnation))
    }

    /// Adds a node that was started with `--join` as the given kind of member. Passing `learner` demotes an existing
    /// voter; use `addMember(_:url:incarnation:)` to avoid that.
    ///
    /// `kind` is `learner`, or `witness` for a node that was started as one.
    /// - Throws: `.outcomeUnknown` if the change may have been applied. Any other code means that it was not.
    @discardableResult
    public func addMember(
        _ id: String,
        as kind: String = "learner",
        url: String,
        incarnation: String
    ) async throws(TandemError) -> ClusterMember {
        try await change(MemberRequest(id: id, kind: kind, url: url, incarnation: incarnation))
    }

    /// Promotes a learner or demotes a voter. Waits up to `Configuration.timeout` for a learner to catch up.
    ///
    /// `kind` is `voter` or `learner`.
    @discardableResult
    public func setKind(of id: String, to kind: String) async throws(TandemError) -> ClusterMember {
        try await change(MemberRequest(id: id, kind: kind))
    }

    /// Updates a member's URL. This is needed only if the member can't reach its peers to announce the change.
    ///
    /// `url` is the new URL, such as `http://10.0.0.4:12345`.
    @discardableResult
    public func setURL(of id: String, to url: String) async throws(TandemError) -> ClusterMember {
        try await change(MemberRequest(id: id, url: url))
    }

    /// Permanently removes a member and returns it. A removed primary transfers leadership.
    @discardableResult
    public func removeMember(_ id: String) async throws(TandemError) -> ClusterMember {
        try await write(.delete, "/members", MemberRequest(id: id), as: MemberReport.self).member
    }

    private func change(_ update: MemberRequest) async throws(TandemError) -> ClusterMember {
        try await write(.post, "/members", update, as: MemberReport.self).member
    }
}
