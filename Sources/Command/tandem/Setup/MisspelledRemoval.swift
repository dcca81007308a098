import TandemBroker
import TandemCommandSupport
import TandemQueueAPI
import TandemSharedAPI

/// A rename whose entry under `removed` names no queue. The old queue would stay, and both would get every job.
struct MisspelledRemoval {
    private let unknown: [ExactText]
    private let staying: [ExactText]

    /// An entry also names no queue once it has done its work, so this needs a queue that looks replaced.
    init?(in file: SetupFile, _ plan: SetupPlan, cluster: ClusterSetup) throws {
        unknown = file.removedQueues.filter { cluster[.consumer, $0.text] == nil }.sorted()
        guard !unknown.isEmpty else { return nil }
        let listed = file.entries.filter { $0.kind == .consumer }.map(\.name)
        let mentioned = Set((listed + (plan.removals + plan.draining).map(\.name)).map { ExactText($0) })
        let unlisted: [Moves.Route] = try cluster.all(.consumer).compactMap { name, settings in
            let isQueue = settings["keep"]?.literal == "true" && !settings.isDraining
            guard isQueue, !mentioned.contains(ExactText(name)) else { return nil }
            return (ExactText(name), try settings.queueFilter(), nil)
        }
        let gaining: [Moves.Route] = try plan.changes.filter(\.changesFilter).map {
            try (ExactText($0.entry.name), $0.current?.queueFilter(), $0.entry.settings.queueFilter())
        }
        // A queue with further recipients is an observer.
        let replaced = unlisted.filter { Moves.covers(gaining, $0) }
        staying = Moves(replaced + gaining).sources.intersection(replaced.map(\.name)).sorted()
        if staying.isEmpty { return nil }
    }

    var warning: String {
        "The file removes \(Self.text(of: unknown)), which is no queue, but not \(Self.text(of: staying)). "
            + "Its jobs would run in two queues."
    }

    var remedy: String {
        "To replace \(Self.text(of: staying)), list it under removed. To run the jobs in both queues, "
            + "delete \(Self.text(of: unknown)) from that list."
    }

    private static func text(of names: [ExactText]) -> String {
        names.map { PlainText.line($0.text) }.joined(separator: ", ")
    }
}

extension SetupValue {
    /// The filter in the settings of a queue.
    func queueFilter() throws -> MessageFilter {
        try ResourceKind.filter(of: selecting(SettingsPatch.filterNames).json)
    }
}
