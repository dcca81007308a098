import TandemAPI
import TandemFormat
import TandemRaft

/// Explains in `/status` why a cluster does not use the latest data format.
struct FormatReport {
    let node: NodeID
    /// The cluster's format.
    let current: Format
    let settings: RaftSettings
    /// The newest format that each other member offers. Only the primary knows them.
    let offers: [(member: NodeID, format: Format)]

    /// Names the members that offer less than this node. An offer does not tell which of the causes applies.
    var mixedVersions: ReplicaStatus.Problem? {
        let older = offers.filter { $0.format < settings.offeredFormat }
        guard !older.isEmpty else { return nil }
        let names = older.map(\.member.rawValue).sorted().joined(separator: ", ")
        let subject = "Nodes with an earlier version of tandem, or with a lower --max-format: \(names)."
        let consequence =
            if current < settings.formatMin {
                "This primary accepts no writes in data format \(current.rawValue). Upgrade them, or restart them "
                    + "without that option."
            } else if current < settings.offeredFormat {
                "New features are disabled until they are upgraded, or restarted without that option. Until then, you "
                    + "can still roll back."
            } else {
                "An earlier version can't replicate this cluster's data format. Upgrade them, or remove that option."
            }
        return .init(name: .mixedVersions, detail: "\(subject) \(consequence)")
    }

    /// Reminds the operator that this node's `--max-format` is below the latest format.
    var holdNotice: ReplicaStatus.Problem? {
        guard settings.formatMax < settings.reads else { return nil }
        let limit = settings.formatMax.rawValue
        guard current <= settings.formatMax else {
            let detail =
                "Node \(node) has --max-format \(limit), but the cluster already uses data format \(current.rawValue), "
                + "and can't return to an earlier one. Remove the option."
            return .init(name: .formatHeld, detail: detail)
        }
        let detail =
            "Node \(node) has --max-format \(limit), so you can still roll back, and the features of later formats "
            + "are disabled. To finish the upgrade, restart each node without that option."
        return .init(name: .formatHeld, detail: detail)
    }
}
