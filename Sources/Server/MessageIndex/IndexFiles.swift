import TandemRaft
import TandemStorage

/// The files of the shards: `view.db` starts at the first entry, `view-1234.db` after entry 1234.
struct IndexFiles: Sendable {
    let openReaders: OpenReaders
    private let directory: String
    private let stem: String
    private let disk: any IndexDisk
    private static let ending = ".db"

    /// - Parameter path: the first file.
    init(path: String, disk: (any IndexDisk)? = nil, spareDescriptors: Int = 0) {
        openReaders = OpenReaders(spareDescriptors: spareDescriptors)
        let slash = path.lastIndex(of: "/")
        let name = slash.map { path[path.index(after: $0)...] } ?? path[...]
        directory = slash.map { String(path[..<$0]) } ?? "."
        stem = String(name.hasSuffix(Self.ending) ? name.dropLast(Self.ending.count) : name)
        self.disk = disk ?? RealIndexDisk(directory: directory)
    }

    func file(after start: LogIndex) -> ShardFile {
        ShardFile(directory: directory, name: stem + (start == .zero ? "" : "-\(start)") + Self.ending, disk: disk)
    }

    /// The start indexes of the existing shards, in ascending order.
    private func starts() throws -> [LogIndex] {
        let files = try RealDisk(path: directory, isMade: false).list("")
        return files.compactMap { file -> LogIndex? in
            guard file.hasPrefix(stem), file.hasSuffix(Self.ending) else { return nil }
            let middle = file.dropFirst(stem.count).dropLast(Self.ending.count)
            if middle.isEmpty { return .zero }
            return middle.hasPrefix("-") ? UInt64(middle.dropFirst()).map { LogIndex($0) } : nil
        }.sorted()
    }

    /// Opens the longest run of usable shards that ends at an entry of the log, and removes the later files.
    func openShards(isOfThisLog: (IndexPosition) -> Bool) -> (shards: [IndexShard], loss: IndexLoss?) {
        let starts: [LogIndex]
        do { starts = try self.starts() } catch { return ([], IndexLoss(error, in: directory)) }
        var shards: [IndexShard] = []
        var loss: IndexLoss?
        for start in starts {
            do {
                let end = shards.last?.position.index ?? start
                guard end == start else { throw IndexLoss.corruption("the preceding file is missing") }
                shards.append(try IndexShard(opening: self, after: start))
            } catch {
                loss = IndexLoss(error, in: file(after: start).path)
                break
            }
        }
        // A chain value identifies all entries up to it, so one match vouches for the earlier shards too.
        while let position = shards.last?.position, position != .start, !isOfThisLog(position) {
            shards.removeLast()
            loss = loss ?? .expected("the index does not match the log")
        }
        guard let unusable = starts.dropFirst(shards.count).first else { return (shards, loss) }
        // If removal fails, use no shard. `MessageIndexStore.restore` then retries it and reports the error.
        let isRemoved = (try? removeAll(from: unusable)) != nil
        return (isRemoved ? shards : [], loss)
    }

    /// Removes the newest file first, so that the files left after a crash still form a contiguous index.
    func removeAll(from first: LogIndex = .zero) throws {
        for start in try ([.zero] + starts()).reversed() where start >= first { try file(after: start).remove() }
    }
}
