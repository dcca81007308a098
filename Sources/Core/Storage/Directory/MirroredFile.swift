import TandemRaft

/// A value that is stored in a `MirroredFile`.
protocol MirroredFileContent: Hashable, Sendable {
    static var path: String { get }
    /// The sequence number. If the two copies differ, the higher number wins.
    var number: UInt64 { get }

    func encoded() -> [UInt8]

    /// Throws `.damaged` if the bytes are corrupt, `.foreign` if they belong to another node, or `.unsupported` if
    /// their format is unknown.
    static func decode(_ bytes: [UInt8]) throws(StorageError) -> Self
}

/// A small, irreplaceable file that is stored twice. Each copy is replaced atomically, and a write is durable once both
/// copies are replaced. After a crash, at least one copy is as new as the last durable write. Corruption of a single
/// copy loses nothing.
struct MirroredFile<Content: MirroredFileContent> {
    let disk: any Disk

    private var paths: [String] { [Content.path, Content.path + ".copy"] }

    /// Returns the newer readable copy and restores the other from it. Returns nil if neither file exists.
    ///
    /// - Parameter corruption: receives the location of each corrupt or unreadable copy.
    func open(noting corruption: inout [Corruption]) throws(StorageError) -> Content? {
        var found: [Content] = []
        var broken: [Corruption] = []
        var readError: StorageError?
        for path in paths {
            do throws(StorageError) {
                guard let bytes = try disk.contents(of: path) else { continue }
                found.append(try Content.decode(bytes))
            } catch  where error.isLostData {
                readError = error
                broken.append(Corruption(file: path, offset: 0))
            } catch {
                guard case .damaged(let place) = error.code else { throw error }
                broken.append(Corruption(file: path, offset: place.offset))
            }
        }
        guard let content = found.max(by: { $0.number < $1.number }) else {
            if let readError { throw readError }
            guard let first = broken.first else { return nil }
            throw .damaged(first.file, at: first.offset, "neither the file nor its mirror can be read")
        }
        corruption += broken
        // Rewrite both copies. If the disk is full, one readable copy suffices until the next startup.
        if found != [content, content] { try ignoring(\.isShortage, write(content)) }
        return content
    }

    /// The free space needed to write both copies of a value of this size.
    static func bytesNeeded(for content: Content) -> Int { 2 * content.encoded().count }

    /// Replaces the content. Durable on return.
    ///
    /// A non-fatal error leaves the old content unchanged. Both temporary files are written before either is renamed,
    /// because a rename cannot be undone if the disk then fills up.
    func write(_ content: Content) throws(StorageError) {
        let bytes = content.encoded()
        do throws(StorageError) {
            for path in paths { try disk.writeTemporary(for: path, bytes) }
        } catch {
            if !error.isFinal { for path in paths { try disk.remove(disk.temporary(of: path)) } }
            throw error
        }
        try disk.finish { () throws(StorageError) in
            for path in paths where try disk.size(disk.temporary(of: path)) != nil {
                try disk.rename(disk.temporary(of: path), to: path)
            }
            try disk.syncDirectory("")
        }
    }
}
