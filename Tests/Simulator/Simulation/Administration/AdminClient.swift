import TandemRaft
import TandemReplica

/// The connection of an operator or a joining node to `/members`. Like a load balancer, it changes nodes on failure.
final class AdminClient {
    private unowned(unsafe) let world: World
    private var target = 0
    var random: SplitMix64

    init(_ world: World, _ number: Int) {
        self.world = world
        random = world.seeds.random(.administration, number)
    }

    func send(_ update: MemberUpdate, then handle: @escaping (MemberReply) -> Void) {
        if update.isRemoval, let incarnation = update.incarnation { world.removals.insert(incarnation) }
        request { [self] replica, respond in
            let primary = replica.otherPrimary.flatMap { world.machines[$0].replica } ?? replica
            primary.receive(.request { $0.administer(AdministrationCall(update, respond)) })
        } then: { [self] (reply: MemberReply?) in
            world.trace("\(update): \(reply.map { "\($0)" } ?? "no response")")
            if case .unavailable = reply { changeTarget() }
            handle(reply ?? .unreachable("no response"))
        }
    }

    /// Calls `handle` once, with nil if the connection is refused or the request times out.
    func request<Reply>(
        _ serve: @escaping (SimulatedReplica, @escaping (Reply) -> Void) -> Void,
        then handle: @escaping (Reply?) -> Void
    ) {
        var isOpen = true
        func complete(_ reply: Reply?) {
            guard isOpen else { return }
            isOpen = false
            world.hash.mix(world.now.nanoseconds)
            if reply == nil { changeTarget() }
            handle(reply)
        }
        world.schedule(.action { complete(nil) }, in: .microseconds(world.knobs.requestTimeout))
        travel { [self, machine = world.machines[target]] in
            guard !machine.isOff else { return }
            guard let replica = machine.replica else { return complete(nil) }
            serve(replica) { reply in self.travel { complete(reply) } }
        }
    }

    private func travel(_ arrive: @escaping () -> Void) {
        if random.hits(permille: world.knobs.lossPermille) { return }
        world.schedule(.action(arrive), in: .microseconds(random.next(in: 50...300)))
    }

    /// Picks a random machine. After the faults have ended, it picks only healthy ones.
    private func changeTarget() {
        let all = world.machines.filter { $0.hasJoined && !$0.isWiped && !$0.isForCopies }.map(\.number)
        let choice = all.filter { world.probe?.core.contains($0) ?? true }
        if !choice.isEmpty { target = random.pick(choice) }
    }
}

/// One member update that has reached a replica.
final class AdministrationCall {
    let update: MemberUpdate
    let respond: (MemberReply) -> Void
    /// The entry that the leader appended for the request.
    var entry: EntryID?

    init(_ update: MemberUpdate, _ respond: @escaping (MemberReply) -> Void) {
        self.update = update
        self.respond = respond
    }
}
