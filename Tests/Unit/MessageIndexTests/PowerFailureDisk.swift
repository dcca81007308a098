import Foundation
import Synchronization
import TandemSimulatedDisk

@testable import TandemMessageIndex

/// Watches a real directory, and tracks what a power failure could leave of it. Each name may have any of its bindings
/// since the last directory sync. Each file may have any of its sizes since its last sync, and each sector any of its
/// contents.
final class PowerFailureDisk: IndexDisk {
    enum Fault: CaseIterable {
        case ignoresFileSyncs, ignoresDirectorySyncs
    }

    struct History {
        /// The inodes that each name has had; nil means that there was no such file.
        fileprivate var bindings: [String: [Int?]] = [:]
        /// The contents that each inode has had.
        fileprivate var versions: [Int: [Data]] = [:]
    }

    private struct State {
        var history = History()
        /// An open file keeps its inode number from being reused.
        var handles: [Int: FileHandle] = [:]
        var moments: [History] = []
    }

    let directory: String
    private let fault: Fault?
    private let state = Mutex(State())

    /// Creates the directory with these durable files.
    init(directory: String, files: [String: Data] = [:], fault: Fault? = nil) throws {
        self.directory = directory
        self.fault = fault
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        for (name, contents) in files { try contents.write(to: URL(filePath: directory + "/" + name)) }
        try observe { history in
            history.bindings = history.bindings.mapValues { $0.suffix(1) }
            history.versions = history.versions.mapValues { $0.suffix(1) }
        }
        _ = try takeMoments()
    }

    func sync(file name: String) throws {
        try observe { history in
            guard fault != .ignoresFileSyncs, case let inode?? = history.bindings[name]?.last else { return }
            history.versions[inode] = history.versions[inode]?.suffix(1)
        }
    }

    func syncDirectory() throws -> Bool {
        try observe { history in
            if fault != .ignoresDirectorySyncs { history.bindings = history.bindings.mapValues { $0.suffix(1) } }
        }
        return true
    }

    /// The history just before each sync since the last call, and then the current one.
    func takeMoments() throws -> [History] {
        try observe { _ in }
        return state.withLock { state in
            defer { state.moments = [] }
            return state.moments
        }
    }

    private func observe(then sync: (inout History) -> Void) throws {
        // The index never reads a journal of an earlier process.
        let names = try FileManager.default.contentsOfDirectory(atPath: directory).filter { !$0.hasSuffix("-wal") }
        try state.withLock { state in
            for name in Set(names).union(state.history.bindings.keys) {
                var status = stat()
                let path = directory + "/" + name
                let inode = stat(path, &status) == 0 ? Int(status.st_ino) : nil
                state.history.bindings[name, default: [nil]].appendIfChanged(inode)
                guard let inode else { continue }
                if state.handles[inode] == nil { state.handles[inode] = FileHandle(forReadingAtPath: path) }
                let contents = try Data(contentsOf: URL(filePath: path))
                state.history.versions[inode, default: [Data()]].appendIfChanged(contents)
            }
            state.moments.append(state.history)
            sync(&state.history)
        }
    }
}

extension PowerFailureDisk.History {
    /// The files that remain if the power fails at this moment.
    func survivors(using random: inout SeededGenerator) -> [String: Data] {
        var files: [String: Data] = [:]
        for (name, inodes) in bindings.sorted(by: { $0.key < $1.key }) {
            guard case let inode?? = inodes.randomElement(using: &random), let versions = versions[inode] else {
                continue
            }
            var contents = versions.randomElement(using: &random) ?? Data()
            // Only whole pages of different ages pass the checksums, so prefer them to torn ones.
            let unit = [512, 4096, 4096].randomElement(using: &random) ?? 4096
            for start in stride(from: 0, to: contents.count, by: unit) where versions.count > 1 {
                let range = start..<min(start + unit, contents.count)
                let source = versions.randomElement(using: &random) ?? Data()
                contents[range] = source.count >= range.upperBound ? source[range] : Data(count: range.count)
            }
            files[name] = contents
        }
        return files
    }
}

extension Array where Element: Equatable {
    fileprivate mutating func appendIfChanged(_ element: Element) {
        if last != .some(element) { append(element) }
    }
}
