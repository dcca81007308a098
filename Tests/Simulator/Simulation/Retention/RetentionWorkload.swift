import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemRetention
import TandemStateMachine

/// An operator who keeps changing the retention rules, the policy and a queue until the faults end.
final class RetentionWorkload {
    private unowned let world: World
    private var random: SplitMix64
    private var cutovers: SplitMix64

    static let eraseWithin: UInt64 = 600
    private static let scopes: [(name: ExactText, recipient: ExactText, isPrefix: Bool)] = [
        ("a", "r0", false), ("a", "r0", false), ("b", "r1", false), ("c", "r", true), ("d", "", true), ("b", "s", true),
    ]

    init(_ world: World) {
        self.world = world
        random = world.seeds.random(.swarm, 40)
        cutovers = world.seeds.random(.swarm, 99)
    }

    func start() {
        if world.knobs.diskBytes > 0 {
            return world.schedule(.action(releaseBacklog), in: .microseconds(world.knobs.duration))
        }
        guard world.knobs.compaction > 0, world.now < .zero + .microseconds(world.knobs.duration) else { return }
        let change = world.knobs.liveFrom > 0 ? Self.steadyRule : choose()
        world.trace("the operator asks for \(change)")
        world.leader?.replica?.receive(.replica(.retain(change) { _ in }))
        if world.knobs.liveFrom == 0, cutovers.hits(permille: 400) { cutOver("routed") }
        world.schedule(.action(start), in: .milliseconds(random.pick([5, 100, 300, 900])))
    }

    /// Turns the messages that have filled small disks into garbage, as the acks of a backlog would.
    private func releaseBacklog() {
        guard world.prevailing.state.broker.compaction.rules.isEmpty else { return }
        var rule = RetentionRule(name: "backlog", recipient: "r", isPrefix: true)
        rule.limits = RetentionPolicy(maxAge: 300)
        world.trace("the operator releases the backlog")
        world.leader?.replica?.receive(.replica(.retain(.setRule(rule)) { _ in }))
        world.schedule(.action(releaseBacklog), in: .milliseconds(200))
    }

    /// Gives a queue other messages from now on, or none. Sometimes the same transaction removes a rule.
    private func cutOver(_ name: ExactText) {
        guard let old = ConsumerSnapshot(world.prevailing.state.consumers)[name]?.settings else { return }
        var new = old
        new.filter = MessageFilter(recipient: cutovers.pick(["r0", "r1", "r2"]))
        var transaction = SetupTransaction([cutovers.hits(permille: 200) ? .drain(name) : .cutOver(name, new)])
        transaction.isCurrent = { $0[name]?.settings == old }
        if cutovers.hits(permille: 300) { transaction.directives = [.removeRule(cutovers.pick(Self.scopes).name)] }
        world.workers.sendInBackground(.setup(transaction))
    }

    /// Leaves both garbage and survivors. Trims wait for no peer during an erasure, or without survivors.
    private static var steadyRule: RetentionChange {
        var rule = RetentionRule(name: "a", recipient: "r0", isPrefix: false)
        rule.limits = RetentionPolicy(maxMessages: 2)
        return .setRule(rule)
    }

    private func choose() -> RetentionChange {
        let scope = random.pick(Self.scopes)
        if random.hits(permille: 150) { return .removeRule(scope.name) }
        if random.hits(permille: 200) { return choosePolicy() }
        var rule = RetentionRule(name: scope.name, recipient: scope.recipient, isPrefix: scope.isPrefix)
        rule.untilHandled = random.hits(permille: 600)
        rule.isPaused = random.hits(permille: 50)
        if random.hits(permille: 500) { rule.limits = chooseLimits(bytes: 1000) }
        // Only workers' queues get a quota. A quota that stayed full would reject the liveness probe's message.
        let actions: [RetentionRule.WhenFull?] = scope.recipient == "s" ? [.refuse] : [nil, nil, .drop]
        if rule.limitsSize { rule.whenFull = random.pick(actions) }
        return .setRule(rule)
    }

    private func choosePolicy() -> RetentionChange {
        var options = RetentionOptions(
            eraseWithin: random.pick([nil, 0, Self.eraseWithin, Self.eraseWithin]),
            keepsPerMessage: random.pick([nil, nil, true, false])
        )
        // Set no limits if clients use keys. The policy removes a key with its message, so a retry would store a
        // duplicate.
        let isUnlimited = world.knobs.keyPermille > 0 || random.hits(permille: 200)
        let policy = isUnlimited ? RetentionPolicy() : chooseLimits(bytes: 10_000)
        // Like a quota, a share that stayed full would reject the liveness probe's message.
        if policy.maxBytes != nil { options.refusesWhenFull = false }
        return .policy(policy, options)
    }

    private func chooseLimits(bytes: UInt64) -> RetentionPolicy {
        random.pick([
            RetentionPolicy(maxAge: 300), RetentionPolicy(maxMessages: 2), RetentionPolicy(maxMessages: 10),
            RetentionPolicy(maxBytes: bytes),
        ])
    }
}

extension RetentionTuning {
    /// Uses sizes small enough that a short run has many blocks and passes.
    init(_ scenario: Scenario) {
        var random = Seeds(seed: scenario.seed).random(.swarm, 41)
        self.init()
        isEnabled = scenario.knobs.compacts
        carriesNeedlessly = scenario.knobs.compaction == 2
        blockBytes = random.pick([300, 1500])
        readBytes = random.pick([2000, 20_000])
        talliesMax = random.pick([1, 3, 1000])
        if scenario.knobs.deletionsMax > 0 { deletions.compactionCount = scenario.knobs.deletionsMax }
        writeBytes = 1500...6000
        sampleCount = 24
        sampleInterval = .milliseconds(400)
        // Clients retry for the whole run, and a wrong clock is at most a day ahead.
        keyWindow = scenario.knobs.keyPermille > 0 ? .seconds(30 * 86400) : .milliseconds(200)
    }
}
