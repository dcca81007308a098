import HTTPTypes
import TandemLibC

/// Tells operators where a job runs.
enum WorkerName {
    static let header = HTTPField.Name("Tandem-Worker")

    /// The host and the process id, in the 64 printable ASCII characters that a node accepts.
    static let ofThisProcess: String = {
        var buffer = [CChar](repeating: 0, count: 256)
        gethostname(&buffer, buffer.count - 1)
        let host = buffer.prefix { $0 != 0 }.map { (0x21...0x7E).contains($0) ? UInt8($0) : UInt8(ascii: "?") }
        let suffix = ":\(getpid())"
        return String(decoding: host.prefix(64 - suffix.count), as: UTF8.self) + suffix
    }()
}
