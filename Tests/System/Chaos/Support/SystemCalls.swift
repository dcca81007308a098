import Foundation
import Glibc
import ProcessTestSupport
import XCTest

/// The system calls of one process, as recorded by strace.
final class SystemCalls {
    /// One finished call.
    struct Call {
        /// When it returned, in seconds since 1970.
        var end: Double
        /// Its name, arguments and result.
        var text: String
        /// The thread that made it.
        var thread: String
    }

    private let strace: Process
    private let faultyProcessID: Int32?
    private let file: URL

    /// The system calls that write or sync.
    static let writing = "write,writev,pwrite64,pwritev,pwritev2,sendto,sendmsg,fdatasync,fsync"

    /// Attaches to a process.
    ///
    /// - Parameters:
    ///   - names: the calls to trace, separated by commas.
    ///   - error: an error to inject into all of these calls, or nil to let them run.
    /// - Throws: `XCTSkip` if strace is not installed or may not attach.
    init(of processID: Int32, in directory: URL, names: String = writing, error: String? = nil) throws {
        guard FileManager.default.isExecutableFile(atPath: "/usr/bin/strace") else {
            throw XCTSkip("strace is not installed")
        }
        file = directory.appendingPathComponent("strace-\(processID)")
        strace = Process()
        faultyProcessID = error == nil ? nil : processID
        strace.executableURL = URL(fileURLWithPath: "/usr/bin/strace")
        // -f traces all threads, -y shows descriptor paths, -ttt and -T show start times and durations.
        strace.arguments = [
            "-f", "-y", "-ttt", "-T", "-s", "65536", "-o", file.path, "-p", "\(processID)",
            "-e", "trace=\(names)",
        ]
        if let error { strace.arguments? += ["-e", "inject=\(names):error=\(error)"] }
        let output = Pipe()
        strace.standardError = output
        try Self.withSignalsUnblocked { try strace.run() }
        // strace prints "attached" once it traces every thread.
        var said = ""
        while !said.contains("attached") {
            let data = output.fileHandleForReading.availableData
            guard !data.isEmpty else {
                let reason = try PrivilegedFailure("trace", errors: said).skipReason()
                throw XCTSkip(reason)
            }
            said += String(decoding: data, as: UTF8.self)
        }
    }

    /// A child process inherits its thread's signal mask, which blocks all signals in an async test.
    private static func withSignalsUnblocked(_ body: () throws -> Void) rethrows {
        var none = sigset_t()
        var before = sigset_t()
        sigemptyset(&none)
        pthread_sigmask(SIG_SETMASK, &none, &before)
        defer { pthread_sigmask(SIG_SETMASK, &before, nil) }
        try body()
    }

    /// A call fails with ENOSYS if strace detaches while it injects an error. A stopped thread is in no call.
    private func stopAllThreads(of processID: Int32) throws {
        kill(processID, SIGSTOP)
        let deadline = ContinuousClock.now + .seconds(20)
        while ContinuousClock.now < deadline {
            let threads = try FileManager.default.contentsOfDirectory(atPath: "/proc/\(processID)/task")
            let trace = String(decoding: try Data(contentsOf: file), as: UTF8.self)
            if trace.ranges(of: "stopped by SIGSTOP").count >= threads.count { return }
            usleep(5000)
        }
        XCTFail("process \(processID) did not stop")
    }

    /// Detaches, and returns all traced calls in the order in which they returned.
    func stop() throws -> [Call] {
        if let faultyProcessID { try stopAllThreads(of: faultyProcessID) }
        strace.terminate()
        strace.waitUntilExit()
        if let faultyProcessID { kill(faultyProcessID, SIGCONT) }
        let text = String(decoding: try Data(contentsOf: file), as: UTF8.self)
        var unfinished: [Substring: String] = [:]
        var calls: [Call] = []
        for line in text.split(separator: "\n") {
            // 4711  1700000000.123456 fdatasync(12</data/a/log/1>) = 0 <0.000180>
            let words = line.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: true)
            guard words.count == 3, let start = Double(words[1]) else { continue }
            var call = String(words[2])
            if call.hasSuffix("<unfinished ...>") {
                unfinished[words[0]] = call
                continue
            }
            var end = start
            if call.hasPrefix("<... "), let beginning = unfinished.removeValue(forKey: words[0]) {
                // The timestamp of a resumed call is already its return time.
                call = beginning + call
            } else if let match = call.firstMatch(of: /<([0-9.]+)>$/), let duration = Double(match.1) {
                end += duration
            }
            calls.append(Call(end: end, text: call, thread: String(words[0])))
        }
        return calls.sorted { $0.end < $1.end }
    }
}
