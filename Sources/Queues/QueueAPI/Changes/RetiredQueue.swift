import TandemBroker
import TandemConsumers

/// A queue that a client asks to create, although a cutover has given its jobs to another one. This is a guess for the
/// queues that left no `RemovedQueue`, such as those that were removed before format 8.
///
/// Workers and senders create their queue when they start, also after a rename has removed it. An ordinary queue would
/// run every job a second time, and a refusal would stop the senders. So the queue returns as it was removed: draining.
struct RetiredQueue: Equatable {
    private let name: ExactText
    /// The last id before the replacement took over. Nil if another draining queue could take the same jobs back.
    private let cutover: UInt64?

    /// Only a queue that is named after its recipient differs from a further reader.
    /// This does not check whether the queue exists.
    init?(createdBy change: SettingsChange, in snapshot: ConsumerSnapshot) {
        let name = change.name
        guard change.start == .after(0), let settings = try? change.applied(to: nil) else { return nil }
        guard settings.keep, settings.filter.recipientNames.contains(name) else { return nil }
        guard snapshot.state.removedQueue(named: name, for: settings) == nil else { return nil }
        let others = snapshot.consumers(receiving: name).filter { $0.name != name }
        for other in others {
            guard let cutover = other.cutover(thatGaveIt: settings.filter) else { continue }
            self.name = name
            self.cutover = others.contains(where: \.isDraining) ? nil : cutover
            return
        }
        return nil
    }

    /// Where the request that creates the queue must start it.
    var start: ConsumerOperation.Position { cutover.map { .after($0) } ?? .latest }

    /// The step that follows that request.
    var drain: SetupTransaction.Step { .drain(name, after: cutover) }
}

extension Consumer {
    /// The id after which the queue got all of these messages, if a cutover created or resumed it for them.
    fileprivate func cutover(thatGaveIt wanted: MessageFilter) -> UInt64? {
        let ended = periods.ended
        guard settings.keep, !isDraining, let gap = ended.lastIndex(where: { $0.filter == nil }) else { return nil }
        let filters = ended[(gap + 1)...].compactMap(\.filter) + [settings.filter]
        // A wider queue can be an observer of a recipient that has yet to get its own queue.
        let beganWithThemAlone = filters[0].subtracting(wanted) == nil
        let hasKeptThem = filters.allSatisfy { wanted.subtracting($0) == nil }
        return beganWithThemAlone && hasKeptThem ? ended[gap].through : nil
    }
}
