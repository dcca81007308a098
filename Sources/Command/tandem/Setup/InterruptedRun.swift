import HTTPTypes
import TandemClient
import TandemCommandSupport
import TandemNodeAPI

/// What an interrupted `tandem apply` of version 0.5.0 leaves: paused queues, and *stand-ins*, which are temporary
/// queues that protect moving jobs from retention.
enum InterruptedRun {
    /// Marks a queue that the run has paused.
    static let pauseLabel: String = "tandem:paused-by"

    /// Removes the stand-ins of the file's own queues, unless no other queue has their jobs.
    static func clear(_ standIns: [String], of file: SetupFile, using client: TandemClient) async throws {
        let path = ResourceKind.consumer.path
        for name in standIns {
            guard file.entries.contains(where: { $0.kind == .consumer && name.hasPrefix("\($0.name).stand-in-") })
            else { continue }
            let preview = try await client.preview([PlannedWrite(.delete, path, name: name, body: [])])
            guard !preview.isLowerBound, preview.effects.allSatisfy({ $0.consumer == nil || $0.other != nil }) else {
                let cause =
                    "\(PlainText.line(name)) is left from an interrupted run, and may hold jobs that have not run."
                StandardError.write("Warning: \(cause) Check them, and remove it with tandem queue remove.")
                continue
            }
            _ = try await client.json(.delete, path, name: name)
        }
    }
}
