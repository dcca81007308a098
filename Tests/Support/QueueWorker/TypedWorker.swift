import Foundation
import Logging
import TandemClient

/// The Swift side of Tests/Pytest/clients/test_swift_jobs.py.
enum TypedWorker {
    private struct Echo: TandemJob, Equatable {
        typealias Output = Echo
        static let jobName = "echo"

        let date: Date
        let id: UUID
        let number: Int64
        let note: String?
    }

    private struct Hold: TandemJob {
        let file: String
    }

    /// Occupies every thread of the shared pool for a minute.
    private struct Block: TandemJob {}

    static func work(_ queue: TandemConsumer) async throws {
        var worker = TandemWorker(queue: queue, options: .init(concurrency: 2, gracePeriod: .seconds(3)))
        worker.register(Echo.self) { job, _ in job }
        worker.register(Hold.self) { job, context in
            context.logger.info("Holding")
            while !FileManager.default.fileExists(atPath: job.file) { try await Task.sleep(for: .milliseconds(20)) }
        }
        worker.register(Block.self) { _, context in
            await withDiscardingTaskGroup { group in
                for _ in 1...256 { group.addTask { _ = sleep(60) } }
                context.logger.info("Blocking")
            }
        }
        try await worker.runUntilSignal()
    }

    static func enqueue(on queue: TandemConsumer) async throws {
        let jobs = [
            Echo(date: .now, id: UUID(), number: .max, note: nil),
            Echo(date: Date(timeIntervalSince1970: -1.5), id: UUID(), number: .min, note: "é"),
        ]
        for job in jobs {
            let result = try await queue.enqueue(job).result()
            print(result == job ? "unchanged" : "\(job) became \(result)")
        }
    }
}
