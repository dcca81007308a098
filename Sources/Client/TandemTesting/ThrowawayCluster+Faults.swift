import Synchronization
import TandemLibC

/// Faults that a test can cause. Each call returns when it is done. On a shared cluster, a fault skips the test.
extension ThrowawayCluster {
    /// Kills a node with SIGKILL. Data that it has not written or sent is lost.
    public func kill(_ node: String) async throws {
        try await end(node, with: SIGKILL, within: .seconds(30))
    }

    /// Shuts a node down gracefully and returns its exit status, which is 0 on success.
    @discardableResult
    public func terminate(_ node: String, within time: Duration = .seconds(30)) async throws -> Int32 {
        switch try await end(node, with: SIGTERM, within: time) {
        case .exited(let status): status
        case .killed(let signal):
            throw ThrowawayClusterError(.couldNotStart, "Node \(node) was killed by signal \(signal).\n\(logs())")
        }
    }

    /// Kills all nodes simultaneously.
    public func killAll() async throws {
        try requireOwnNodes(to: "kill nodes")
        let running = nodes.compactMap { self.running($0) }
        for process in running { process.send(SIGKILL) }
        let gone = try await Deadline.poll(within: .seconds(30)) { running.allSatisfy { $0.ended != nil } ? true : nil }
        if gone == nil { throw ThrowawayClusterError(.timedOut, "Some nodes survived SIGKILL.") }
    }

    /// Suspends a node until `resume(_:)`. Its connections stay open.
    public func pause(_ node: String) throws {
        let process = try process(node)
        process.send(SIGSTOP)
        // Wait until all threads have stopped. Those on other processors stop slightly later, and can still respond.
        let end = ContinuousClock.now + .seconds(10)
        while !process.isStopped {
            guard ContinuousClock.now < end else {
                throw ThrowawayClusterError(.timedOut, "Node \(node) is still running after SIGSTOP.")
            }
            usleep(500)
        }
    }

    /// Resumes a paused node.
    public func resume(_ node: String) throws {
        try process(node).send(SIGCONT)
    }

    /// Restarts a stopped node with its existing data and waits until it is ready.
    public func restart(_ node: String, within time: Duration = .seconds(30)) async throws {
        try await launch(node)
        try await waitUntilServing([node], within: time)
    }

    /// Restarts all stopped nodes and waits until every node is ready.
    public func restartAll(within time: Duration = .seconds(30)) async throws {
        for node in nodes where running(node) == nil { try await launch(node) }
        try await waitUntilServing(within: time)
    }

    /// Restarts a stopped node without waiting for readiness, which requires a quorum.
    public func relaunch(_ node: String) async throws {
        try await launch(node)
    }

    /// Returns the name of the node that reports itself as primary.
    ///
    /// - Throws: `ThrowawayClusterError` if there is none within `time`.
    public func primary(within time: Duration = .seconds(30)) async throws -> String {
        let token = adminToken.withLock { $0 }
        let primary = try await Deadline.poll(within: time) { () -> String? in
            for node in nodes where isShared || running(node) != nil {
                if let status = await probe.status(of: url(of: node), token: token), status.state == "leader",
                    await probe.isReady(url(of: node))
                {
                    return node
                }
            }
            return nil
        }
        guard let primary else {
            let hint = isShared ? " \(ExistingCluster.urlVariable) must list every voter." : ""
            throw ThrowawayClusterError(.timedOut, "No primary was elected within \(time).\(hint)\n\(logs())")
        }
        return primary
    }

    /// Waits until nodes are ready: the primary accepts writes, and the backups follow it.
    ///
    /// - Parameter waited: The nodes to wait for, or nil for all nodes.
    public func waitUntilServing(_ waited: [String]? = nil, within time: Duration = .seconds(30)) async throws {
        for node in waited ?? [] { try requireNode(node) }
        for node in waited ?? nodes {
            let ready = try await Deadline.poll(within: time) { () -> Bool? in
                if let end = lastProcess(of: node)?.ended {
                    throw ThrowawayClusterError(.couldNotStart, "Node \(node) exited: \(end).\n\(logs())")
                }
                return await probe.isReady(url(of: node)) ? true : nil
            }
            if ready == nil {
                throw ThrowawayClusterError(.timedOut, "Node \(node) was not ready within \(time).\n\(logs())")
            }
        }
    }

    @discardableResult
    private func end(_ node: String, with signal: Int32, within time: Duration) async throws -> NodeProcess.End {
        let process = try process(node)
        process.send(signal)
        if let end = try await Deadline.poll(within: time, { process.ended }) { return end }
        throw ThrowawayClusterError(.timedOut, "Node \(node) did not exit within \(time).\n\(logs())")
    }

    private func process(_ node: String) throws -> NodeProcess {
        try requireOwnNodes(to: "kill, stop or pause a node")
        try requireNode(node)
        guard let process = running(node) else { throw ThrowawayClusterError(.misuse, "Node \(node) is not running.") }
        return process
    }
}
