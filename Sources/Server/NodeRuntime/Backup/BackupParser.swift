import TandemCoding
import TandemRaft
import TandemStorage

/// Splits a backup into frames and verifies their checksums. It buffers one frame.
package struct BackupParser {
    package private(set) var header: BackupHeader?
    package private(set) var byteCount = 0
    private var buffer: [UInt8] = []
    private var checksum = CRC32C()
    private var hasMagic = false
    private var lastKind: BackupFrame.Kind?

    package init() {}

    /// Returns the frames that these bytes complete.
    @discardableResult
    package mutating func read(_ bytes: [UInt8]) throws(BackupError) -> [BackupFrame] {
        buffer += bytes
        byteCount += bytes.count
        if !hasMagic {
            guard BackupFrame.magic.starts(with: buffer.prefix(BackupFrame.magic.count)) else { throw .notABackup }
            guard buffer.count >= BackupFrame.magic.count else { return [] }
            buffer.removeFirst(BackupFrame.magic.count)
            hasMagic = true
        }
        var frames: [BackupFrame] = []
        while let frame = try nextFrame() {
            switch (lastKind, frame.kind) {
            case (_, .failure): throw .aborted(String(decoding: frame.payload, as: UTF8.self))
            case (nil, .header): header = try BackupHeader(frame.payload)
            case (nil, _), (_, .header), (.entries, .state): throw .corrupt("its parts are out of order")
            default: break
            }
            lastKind = frame.kind
            frames.append(frame)
        }
        return frames
    }

    /// Call this at the end of the input. Throws unless the backup is complete.
    package func finish() throws(BackupError) -> BackupHeader {
        guard let header, lastKind == .end else { throw .truncated(bytes: byteCount) }
        return header
    }

    private mutating func nextFrame() throws(BackupError) -> BackupFrame? {
        guard lastKind != .end || buffer.isEmpty else { throw .corrupt("other data follows its end") }
        guard buffer.count >= BackupFrame.headBytes else { return nil }
        guard buffer.littleEndian(at: 9) == buffer[..<9].checksum else { throw mismatch }
        guard let kind = BackupFrame.Kind(rawValue: buffer[0]) else { throw .newer }
        let length = Int(buffer.littleEndian(at: 1, as: UInt32.self))
        guard length <= BackupFrame.payloadBytesMax else {
            throw .corrupt("the part after byte \(byteCount - buffer.count) claims \(length) bytes, which is too large")
        }
        let end = BackupFrame.headBytes + length
        guard buffer.count >= end else { return nil }
        let payload = Array(buffer[BackupFrame.headBytes..<end])
        checksum.update(payload)
        guard buffer.littleEndian(at: 5) == checksum.value else { throw mismatch }
        buffer.removeFirst(end)
        return BackupFrame(kind: kind, payload: payload)
    }

    private var mismatch: BackupError { .corrupt("checksum mismatch after byte \(byteCount - buffer.count)") }
}
