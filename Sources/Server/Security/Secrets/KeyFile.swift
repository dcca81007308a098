import CTandemGnuTLS
import Glibc
import TandemCoding
import TandemLibC

/// Reads and writes the small text files that hold keys and certificates.
package enum KeyFile {
    private static let bytesMax = 1 << 20

    /// Returns the lines without the byte order mark, indentation and trailing spaces that editors and pasting add.
    static func read(_ path: String, as kind: String, remedy: String) throws(SecurityError) -> String {
        func failure(_ code: Int32) -> SecurityError {
            let access = "let user \(geteuid()) read it and enter its directories (chown \(geteuid()) FILE)"
            return SecurityError(
                "cannot read the \(kind) \(path) (\(SecurityError(errno: code))): \(code == EACCES ? access : remedy)"
            )
        }
        // Without O_NONBLOCK, opening a named pipe would hang.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw failure(errno) }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw failure(errno) }
        guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= bytesMax else {
            throw SecurityError("the \(kind) \(path) is not a regular file of at most 1 MiB: \(remedy)")
        }
        var bytes = [UInt8](repeating: 0, count: status.st_size)
        let count = Glibc.read(descriptor, &bytes, bytes.count)
        guard count >= 0 else { throw failure(errno) }
        bytes.removeLast(bytes.count - count)
        let text = LineSequence(bytes).map(trimmed).filter { !$0.isEmpty }.joined(separator: "\n") + "\n"
        guard text != "\n" else { throw SecurityError("the \(kind) \(path) is empty: \(remedy)") }
        // The comments around PEM blocks may be in any encoding.
        if bytes.contains(where: { $0 < UInt8(ascii: "\t") }), !text.contains("-----BEGIN") {
            let advice = "save it as UTF-8, or convert DER or PKCS #12 to PEM"
            throw SecurityError("the \(kind) \(path) is not UTF-8 text (\(advice)): \(remedy)")
        }
        return text
    }

    /// Reads the CA certificates that a client trusts.
    package static func readAuthorities(
        _ path: String,
        remedy: String = "--ca needs a readable PEM file, such as tandem.secret.ca.pem"
    ) throws(SecurityError) -> String {
        let text = try read(path, as: "CA file", remedy: remedy)
        guard text.contains("CERTIFICATE-----") else {
            throw SecurityError("the CA file \(path) contains no certificate: \(remedy)")
        }
        return text
    }

    /// Nil if the file is absent.
    static func status(of path: String) throws(SecurityError) -> stat? {
        do { return try FileLookup.status(of: path) } catch { throw SecurityError("\(error)") }
    }

    /// Whether `path` is a pipe or a large file, which only libcurl can read.
    package static func isUnsupported(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && (status.st_mode & S_IFMT == S_IFIFO || status.st_size > bytesMax)
    }

    private static func isVisibleASCII(_ byte: UInt8) -> Bool { (0x21...0x7E).contains(byte) }

    private static func trimmed(_ bytes: ArraySlice<UInt8>) -> String {
        // A server reads its files twice a second, so the usual line avoids the slow Unicode operations.
        if let first = bytes.first, let last = bytes.last, isVisibleASCII(first), isVisibleASCII(last),
            bytes.allSatisfy({ $0 < 0x80 })
        {
            return String(decoding: bytes, as: UTF8.self)
        }
        func isPadding(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.isWhitespace || scalar == "\u{FEFF}" }
        var scalars = String(decoding: bytes, as: UTF8.self).unicodeScalars.drop(while: isPadding)
        while let last = scalars.last, isPadding(last) { scalars = scalars.dropLast() }
        return String(Substring(scalars)).replacing("\u{A0}", with: " ")
    }

    /// Writes atomically and durably. A replaced file keeps its owner and mode, so that a service can still read it
    /// after root has rotated it.
    static func write(_ text: String, to path: String, mode: mode_t, replacing: Bool) throws(SecurityError) {
        func check(_ succeeded: Bool) throws(SecurityError) {
            guard !succeeded else { return }
            let cause = SecurityError(errno: errno)
            throw SecurityError("cannot write \(path) (\(cause)): check that its directory exists and is writable")
        }
        let target: String
        do { target = try FileLookup.target(of: path) } catch { throw SecurityError("\(error)") }
        let old = try status(of: target)
        let temporary = "\(target).\(Crypto.hex(Crypto.randomBytes(4))).tmp"
        let descriptor = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        try check(descriptor >= 0)
        defer {
            close(descriptor)
            unlink(temporary)
        }
        if let old { try check(fchown(descriptor, old.st_uid, old.st_gid) == 0) }
        try check(fchmod(descriptor, (old?.st_mode ?? mode) & 0o777) == 0)
        try check(write(text, to: descriptor) && fsync(descriptor) == 0)
        try check((replacing ? rename(temporary, target) : link(temporary, target)) == 0)
        let directory = open(target.lastIndex(of: "/").map { String(target[...$0]) } ?? ".", O_RDONLY | O_CLOEXEC)
        try check(directory >= 0)
        defer { close(directory) }
        // Some file systems cannot sync directories.
        try check(fsync(directory) == 0 || errno == EINVAL)
    }

    /// Returns false with `errno` set.
    fileprivate static func write(_ text: String, to descriptor: Int32) -> Bool {
        var rest = Array(text.utf8)
        while !rest.isEmpty {
            let count = Glibc.write(descriptor, rest, rest.count)
            guard count > 0 else { return false }
            rest.removeFirst(count)
        }
        return true
    }
}

/// A file that exists only in memory, for libcurl, which loads certificates by path.
package final class MemoryFile: Sendable {
    /// Valid in this process for the lifetime of this object.
    package let path: String
    private let descriptor: Int32

    package init(_ text: String) throws(SecurityError) {
        descriptor = cgnutls_memory_file()
        path = "/proc/self/fd/\(descriptor)"
        guard descriptor >= 0, KeyFile.write(text, to: descriptor), access(path, R_OK) == 0 else {
            let cause = SecurityError(errno: errno)
            throw SecurityError("cannot create an in-memory file (\(cause)): check ulimit -n and that /proc is mounted")
        }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }
}
