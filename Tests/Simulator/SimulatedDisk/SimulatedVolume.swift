import TandemRaft

/// The files and directory entries of a simulated disk, and their sync state. The same sequence of calls always
/// produces the same state.
struct SimulatedVolume: Sendable {
    /// The files by number. Unlinked files are kept, because they may still be open.
    private var files: [SimulatedFile] = []
    private var names: [String: Int] = [:]
    /// For each name that changed since its directory was last synced, the files that it previously referred to.
    private var unsyncedNames: [String: [Int?]] = [:]
    var locked: Set<String> = []

    var usedBytes: Int { Set(names.values).reduce(0) { $0 + max(0, files[$1].current.count - files[$1].holeBytes) } }

    func file(at path: String) -> Int? { names[path] }

    subscript(file: Int) -> SimulatedFile {
        _read { yield files[file] }
        _modify { yield &files[file] }
    }

    func list(_ directory: String) -> [String] {
        names.keys.filter { Self.directory(of: $0) == directory }.map {
            String($0.dropFirst(directory.isEmpty ? 0 : directory.count + 1))
        }
        .sorted()
    }

    func hasDirectory(_ path: String) -> Bool {
        path.isEmpty || names[path].map { files[$0].isDirectory } == true
    }

    mutating func create(_ path: String, _ file: SimulatedFile) -> Int {
        files.append(file)
        setName(path, files.count - 1)
        return files.count - 1
    }

    mutating func rename(_ path: String, to newPath: String) {
        let file = names[path]
        setName(newPath, file)
        setName(path, nil)
    }

    mutating func remove(_ path: String) { setName(path, nil) }

    mutating func syncDirectory(_ path: String) {
        unsyncedNames = unsyncedNames.filter { Self.directory(of: $0.key) != path }
    }

    /// Makes all files and directory entries durable.
    mutating func syncAll() {
        for file in files.indices { files[file].sync() }
        unsyncedNames = [:]
    }

    /// Simulates a power cut. Each unsynced name may revert to any file that it referred to since the last sync, and
    /// each dirty sector may have its old or its new contents.
    mutating func loseUnsynced(_ fate: PowerLossEffect, using random: inout SplitMix64) {
        for (name, before) in unsyncedNames.sorted(by: { $0.key < $1.key }) {
            switch fate {
            case .lost: names[name] = before[0]
            case .kept: break
            case .drawn:
                let choices = before + [names[name]]
                names[name] = choices[Int(random.next(below: UInt64(choices.count)))]
            }
        }
        unsyncedNames = [:]
        // If a directory is lost, everything in it is lost.
        for name in names.keys where !hasDirectory(Self.directory(of: name)) { names[name] = nil }
        for file in files.indices { files[file].loseUnsynced(fate, using: &random) }
        locked = []
    }

    private mutating func setName(_ path: String, _ file: Int?) {
        guard names[path] != file else { return }
        unsyncedNames[path, default: []].append(names[path])
        names[path] = file
    }

    static func directory(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ""
    }
}
