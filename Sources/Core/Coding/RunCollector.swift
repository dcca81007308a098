/// Joins many short runs of bytes of unknown total length. It gathers them in a small buffer first, because appending
/// each to an array costs several times as much.
struct RunCollector {
    private var pending: ByteWriter
    private var bytes: [UInt8] = []

    /// - Parameter buffer: must outlive the collector.
    init(buffer: UnsafeMutableBufferPointer<UInt8>) { pending = ByteWriter(buffer) }

    @inline(__always) mutating func append(_ run: Range<Int>, of source: UnsafeBufferPointer<UInt8>) {
        if !pending.write(short: run, of: source) { append(source.extracting(run)) }
    }

    @inline(never) private mutating func append(_ run: UnsafeBufferPointer<UInt8>) {
        let fits = run.count <= pending.buffer.count - pending.count
        if fits { return pending.write(bytes: UnsafeRawBufferPointer(run)) }
        flush()
        bytes.append(bytes: run)
    }

    mutating func joined() -> [UInt8] {
        flush()
        return bytes
    }

    private mutating func flush() {
        bytes.append(bytes: UnsafeBufferPointer(pending.buffer.extracting(..<pending.count)))
        pending.count = 0
    }
}
