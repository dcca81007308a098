import TandemSharedAPI

/// Gateways and their partitions as human-readable tables.
struct GatewayTable {
    let reports: [NodeReport]

    var text: String {
        let gateways = [["NATS", "PARTITIONS", "VERSION", "UP", "GATEWAY"]] + reports.map(Self.row)
        let partitions = [["STREAM", "LEADER", "MESSAGES", "DISK", "REPLICAS"]] + partitions.map(Self.row)
        return ([StatusTable.aligned(gateways), "", StatusTable.aligned(partitions)] + problems).joined(separator: "\n")
    }

    /// All gateways use the same streams, so this takes them from the gateway that reaches the most.
    private var partitions: [GatewayStatus.Partition] {
        reports.compactMap(\.gateway?.partitions).max { $0.count(where: \.available) < $1.count(where: \.available) }
            ?? []
    }

    private var problems: [String] {
        let lines = reports.flatMap { report in
            let problems = report.gateway?.problems ?? report.error.map { [$0] } ?? []
            let warnings = (report.gateway?.warnings ?? []).map { "warning: \($0)" }
            let verdict = report.gateway?.health.map { ["\($0): \(report.gateway?.summary ?? "")"] } ?? []
            return (verdict + problems + warnings).map { "\(report.url): \($0)" }
        }
        return lines.isEmpty ? [] : [""] + lines
    }

    private static func row(_ report: NodeReport) -> [String] {
        guard let status = report.gateway else {
            return [report.denial == nil ? "no answer" : "no access", "-", "-", "-", report.url]
        }
        return [
            status.connected ? "connected" : "unreachable",
            "\(status.partitions.count(where: \.available))/\(status.partitions.count)",
            status.version, StatusTable.duration(status.uptimeSeconds), report.url,
        ]
    }

    private static func row(_ partition: GatewayStatus.Partition) -> [String] {
        guard partition.available else { return [partition.stream, "unavailable", "-", "-", "-"] }
        let replicas = (partition.replicas ?? []).map {
            partition.lagging?.contains($0) == true ? "\($0) (behind)" : $0
        }
        return [
            partition.stream, partition.leader ?? "-", "\(partition.messages ?? 0)",
            StatusTable.bytes(partition.bytes ?? 0), replicas.joined(separator: ", "),
        ]
    }
}
