/// Looks up files by path. Only ENOENT means that a file is absent: after any other error, it may well exist.
package enum FileLookup {
    package struct Failure: Error, CustomStringConvertible {
        let path: String
        let code: Int32

        package var description: String {
            "can't access \(path) (\(String(cString: strerror(code)))): check the path, its permissions and the disk"
        }
    }

    package static func exists(_ path: String) throws(Failure) -> Bool { try status(of: path) != nil }

    /// Nil if the file is absent. Follows symbolic links.
    package static func status(of path: String) throws(Failure) -> stat? {
        var status = stat()
        return try isFound(path, succeeded: stat(path, &status) == 0) ? status : nil
    }

    /// The file that a symbolic link points to. Returns any other path, and that of a dangling link, unchanged.
    package static func target(of path: String) throws(Failure) -> String {
        var status = stat()
        let isLink = try isFound(path, succeeded: lstat(path, &status) == 0) && status.st_mode & S_IFMT == S_IFLNK
        guard isLink else { return path }
        let resolved = realpath(path, nil)
        defer { free(resolved) }
        guard try isFound(path, succeeded: resolved != nil), let resolved else { return path }
        return String(cString: resolved)
    }

    private static func isFound(_ path: String, succeeded: Bool) throws(Failure) -> Bool {
        guard succeeded || errno == ENOENT else { throw Failure(path: path, code: errno) }
        return succeeded
    }
}
