import Foundation
import TandemClient

/// Prints a line for the scenario's runner, without buffering.
func say(_ line: String) {
    FileHandle.standardOutput.write(Data("\(line)\n".utf8))
}

extension Task where Failure == any Error {
    /// Waits for the task, and cancels it on the signals that stop `TandemWorker.runUntilSignal()`.
    func valueCancellingOnTermination() async throws -> Success {
        let signals = SignalWatch { cancel() }
        defer { signals.cancel() }
        return try await value
    }
}
