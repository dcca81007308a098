import TandemBroker
import TandemConsumers
import TandemCron
import TandemRaft
import TandemReplica
import TandemStateMachine

/// A client that keeps changing a few recurring messages. After the faults, it removes each once it has caught up.
final class RecurringWorkload {
    private unowned let world: World
    private var random: SplitMix64
    /// A time that all clocks had reached when the faults ended; nil until then.
    private var healedAt: Timestamp?

    static let sender: String = "recurring"

    init(_ world: World) {
        self.world = world
        random = world.seeds.random(.swarm, 33)
    }

    func start() { if world.knobs.recurring > 0 { act() } }

    func drain() { healedAt = world.timeBounds.earliestTime(at: world.now) }

    var isDrained: Bool { world.prevailing.state.consumers.recurring.isEmpty }

    private func act() {
        for request in healedAt.map(removals) ?? [change()] { world.workers.sendInBackground(.recurring(request)) }
        let pause = healedAt == nil ? random.pick([5, 100, 300, 900]) : 100
        world.schedule(.action(act), in: .milliseconds(pause))
    }

    private func change() -> RecurringRequest {
        let name = ExactText("recurring \(random.next(in: 1...world.knobs.recurring))")
        if random.hits(permille: 80) { return RecurringRequest(name, .remove) }
        // The recipient "slow" may have a quota.
        let draft = Draft(sender: Self.sender, recipient: random.pick(["r0", "slow"]), content: name.text)
        let definition = Recurring.Definition(draft, timetable: timetable())
        return RecurringRequest(name, .set(definition, isPaused: random.hits(permille: 100)))
    }

    /// Intervals are shorter than the API allows, because runs are short. Only a wrong clock reaches the long ones.
    private func timetable() -> Timetable {
        if random.hits(permille: 150), let expression = try? CronExpression(random.pick(["* * * * *", "@hourly"])) {
            return .cron(expression, zone: ZoneRules.utcName)
        }
        return .every(.milliseconds(random.pick([70, 70, 250, 250, 300_000])))
    }

    /// A recurring message that is stuck without a recorded reason stays, so that the run reports a stall.
    private func removals(healedAt: Timestamp) -> [RecurringRequest] {
        world.prevailing.state.consumers.recurring.all()
            .filter { $0.progress.next > healedAt || [.paused, .recipientFull].contains($0.progress.state) }
            .map { RecurringRequest($0.name, .remove) }
    }
}
