import TandemClient

/// The nodes of a cluster as a human-readable table.
package struct StatusTable {
    private let reports: [NodeReport]

    init(_ reports: [NodeReport]) { self.reports = reports }

    var text: String {
        let header = ["NODE", "ROLE", "STATE", "TERM", "LAST", "COMMITTED", "APPLIED", "MESSAGES", "DISK", "UP", "URL"]
        let notes = summary + strangers + catchUps + problems
        return ([Self.aligned([header] + reports.map(row))] + notes).joined(separator: "\n")
    }

    private func row(_ report: NodeReport) -> [String] {
        guard let status = report.status else {
            let role = report.gateway != nil ? "gateway" : report.denial == nil ? "no answer" : "no access"
            return [name(of: report.url) ?? "?", role] + Array(repeating: "-", count: 8) + [report.url]
        }
        return [
            status.node.id, status.role, status.state, "\(status.term)", "\(status.lastIndex)", "\(status.commitIndex)",
            "\(status.appliedIndex)", "\(status.messages)", Self.bytes(status.storage.bytes),
            Self.duration(status.node.uptimeSeconds),
            report.url,
        ]
    }

    /// Looks up an unresponsive node's name in the other nodes' member lists.
    func name(of url: String) -> String? {
        let members = reports.compactMap(\.status).flatMap(\.members)
        return members.first { ClusterSurvey.normalized($0.url) == ClusterSurvey.normalized(url) }?.id
    }

    /// The status of the best-informed node.
    private var latest: ClusterStatus? {
        func rank(_ status: ClusterStatus) -> (UInt64, UInt64, Int, UInt64) {
            // Prefer the primary, and then a node that knows it. A removed node does not.
            let knowledge = status.role == "primary" ? 2 : status.leader == nil ? 0 : 1
            return (status.cluster.epoch, status.term, knowledge, status.commitIndex)
        }
        return reports.compactMap(\.status).max { rank($0) < rank($1) }
    }

    /// The health of the cluster and its summary; nil if no node reports them.
    var verdict: (health: String, summary: String)? {
        let verdicts = ([latest] + reports.map(\.status)).compactMap { status in
            status?.health.map { (health: $0, summary: status?.summary ?? "") }
        }
        guard let best = verdicts.first else { return nil }
        // A backup can have a problem that the primary does not know.
        if best.health == "ok", let other = verdicts.first(where: { $0.health != "ok" }) {
            return ("warning", other.summary)
        }
        return best
    }

    private var summary: [String] {
        guard let status = latest else { return [] }
        let epoch = status.cluster.epoch > 0 ? ", epoch \(status.cluster.epoch)" : ""
        let primary = status.leader.map { "primary \($0.id) at \($0.url)" } ?? "no primary"
        let degraded = status.degraded ? ", DEGRADED: reduced redundancy" : ""
        let health = verdict.map { ["\($0.health): \($0.summary)"] } ?? []
        return ["", "cluster \(status.cluster.id ?? "not known yet")\(epoch), \(primary)\(degraded)"] + health
    }

    /// Warns if the nodes belong to different clusters, which no single node can detect.
    var strangers: [String] {
        let statuses = reports.compactMap(\.status)
        let nodes = Dictionary(grouping: statuses.filter { $0.cluster.id != nil }) { $0.cluster.id ?? "" }
        guard nodes.count > 1 else { return [] }
        let clusters = nodes.sorted { $0.key < $1.key }.map { id, nodes in
            "\(nodes.map { "\($0.node.id) at \($0.node.url)" }.joined(separator: ", ")) in \(id)"
        }
        return ["These nodes belong to different clusters: \(clusters.joined(separator: "; "))."]
    }

    private var catchUps: [String] {
        reports.compactMap(\.status).compactMap { status -> String? in
            guard let progress = status.catchUp else { return nil }
            let percent = progress.doneEntries * 100 / max(progress.totalEntries, 1)
            let entries = "\(progress.doneEntries) of \(progress.totalEntries) entries (\(percent)%)"
            let time = progress.secondsLeft.map { ", about \(Self.duration($0)) left" } ?? ""
            return "\(status.node.id): catching up: \(progress.stage), \(entries)\(time)"
        }
    }

    private var problems: [String] {
        reports.flatMap { report in
            let entries = (report.status?.problems ?? []) + (report.status?.notices ?? [])
            return entries.map { "\(report.status?.node.id ?? "?"): \($0.name): \($0.detail)" }
                + (report.error.map { ["\(report.url): \($0)"] } ?? [])
        }
    }

    /// Aligns the columns by their widest cell, except the last one.
    static func aligned(_ rows: [[String]]) -> String {
        let widths = (rows.first ?? []).indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { row in
            zip(row, widths).enumerated().map { column, cell in
                let padding = column == row.count - 1 ? 0 : cell.1 - cell.0.count
                return cell.0 + String(repeating: " ", count: padding)
            }.joined(separator: "  ")
        }.joined(separator: "\n")
    }

    package static func bytes(_ count: UInt64) -> String {
        for (unit, shift) in [("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)] where count >= 1 << UInt64(shift) {
            let tenths = (count * 10) >> UInt64(shift)
            return "\(tenths / 10).\(tenths % 10)\(unit)"
        }
        return "\(count)B"
    }

    static func duration(_ seconds: UInt64) -> String {
        switch seconds {
        case ..<60: "\(seconds)s"
        case ..<3600: "\(seconds / 60)m\(seconds % 60)s"
        case ..<86_400: "\(seconds / 3600)h\(seconds % 3600 / 60)m"
        default: "\(seconds / 86_400)d\(seconds % 86_400 / 3600)h"
        }
    }
}
