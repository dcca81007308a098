import TandemRaft
import TandemReplica

// Carries the requests of bootstrap and joining over the simulated network.
extension SimulatedProcess: LifecycleShell {
    var newClusterID: ClusterID { ClusterID(high: UInt64(machine.number << 32 | machine.boot), low: world.seeds.seed) }

    func after(_ delay: Duration, _ work: @escaping () throws -> Void) {
        run(in: delay, needsDisk: machine.replica == nil, work)
    }

    func publish(_ blocker: BootstrapBlocker) { world.trace("\(machine.id) waits: \(blocker)") }

    func startReplica(in cluster: FormedCluster) {
        formed = cluster
        after(.zero) { [self] in if world.startScrubbing(machine, directory) { try world.begin(self) } }
    }

    func send(_ request: BootstrapRequest, to url: String, timeout: Duration, then: @escaping Handler<BootstrapReply>) {
        var handler = Optional(then)
        func complete(_ result: Result<BootstrapReply, NoReply>, in delay: Duration = .zero) {
            after(delay) { try handler.take()?(result) }
        }
        let refused = NoReply(message: "connection refused")
        // On odd boots, a cloned node can't reach its original, so that the peers have to detect the clone.
        let missesOriginal = machine.isForCopies && machine.replica == nil && !machine.boot.isMultiple(of: 2)
        guard let peer = world.machine(at: url), !missesOriginal else { return complete(.failure(refused)) }
        complete(.failure(NoReply(message: "timed out")), in: timeout)
        func respond(_ result: Result<BootstrapReply, NoReply>) {
            world.travel(from: peer.number, to: machine.number, .action { complete(result) })
        }
        func arrive() {
            guard !peer.isOff else { return }
            guard let process = peer.process, peer.address == url else { return respond(.failure(refused)) }
            process.after(.zero) { respond(try process.lifecycle.reply(to: request)) }
        }
        world.travel(from: machine.number, to: peer.number, .action(arrive))
    }

    func send(_ update: MemberUpdate, to url: String, then: @escaping (MemberReply) throws -> Void) {
        adminClient.send(update) { reply in self.after(.zero) { try then(reply) } }
    }

    func listMembers(at url: String, then: @escaping Handler<(cluster: ClusterID?, members: [Membership.Member])>) {
        adminClient.request { replica, respond in
            respond((replica.node.cluster, replica.node.membership.members))
        } then: { (list: (cluster: ClusterID?, members: [Membership.Member])?) in
            self.after(.zero) { try then(list.map { .success($0) } ?? .failure(NoReply(message: "no response"))) }
        }
    }
}
