import CTandemZlib
import HTTPTypes
import TandemHTTPServer

extension Request {
    /// The `Content-Encoding` in lower case; nil if the body is not encoded.
    package var contentCoding: String? {
        guard let coding = header(.contentEncoding)?.lowercased(), !coding.isEmpty, coding != "identity" else {
            return nil
        }
        return coding
    }

    /// Decompresses the body, and stops as soon as the result exceeds `limit` bytes.
    ///
    /// - Parameter size: the number of decompressed bytes, also after an error.
    /// - Returns: nil if the body is not compressed.
    func inflatedBody(limit: Int, size: inout Int) throws(Problem) -> [UInt8]? {
        guard let coding = contentCoding else { return nil }
        guard coding == "gzip" || coding == "x-gzip" else {
            throw Problem(
                .unsupportedMediaType,
                "The Content-Encoding \(coding) is not supported; use gzip or no compression.",
                headers: [.acceptEncoding: "gzip, identity"]
            )
        }
        return try body.withUnsafeBufferPointer { input throws(Problem) in
            try Self.gunzip(input, limit: limit, size: &size)
        }
    }

    private static func gunzip(_ input: UnsafeBufferPointer<UInt8>, limit: Int, size: inout Int) throws(Problem)
        -> [UInt8]
    {
        // Allocate the stream, because zlib requires its address to stay the same.
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        defer { stream.deallocate() }
        stream.initialize(to: z_stream())
        // Adding 16 selects the gzip format.
        guard inflateInit2_(stream, MAX_WBITS + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
            throw Problem(.overloaded, "The node has no memory to decompress the body.")
        }
        defer { inflateEnd(stream) }
        let chunk = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 32 << 10)
        defer { chunk.deallocate() }
        stream.pointee.next_in = input.baseAddress
        stream.pointee.avail_in = UInt32(clamping: input.count)
        var output: [UInt8] = []
        while true {
            stream.pointee.next_out = chunk.baseAddress
            stream.pointee.avail_out = UInt32(chunk.count)
            var status = inflate(stream, Z_NO_FLUSH)
            let count = chunk.count - Int(stream.pointee.avail_out)
            size = output.count + count
            guard size <= limit else {
                let detail = "The decompressed body exceeds \(limit) bytes. \(MessageLimits.sizeRemedy)"
                throw Problem(.bodyTooLarge, detail, .init(limit: limit))
            }
            output += UnsafeBufferPointer(rebasing: chunk[..<count])
            if status == Z_STREAM_END {
                if stream.pointee.avail_in == 0 { return output }
                // Continue with the next member, because a gzip file can have several (RFC 1952 §2.2).
                status = inflateReset(stream)
            }
            guard status == Z_OK else {
                let reason = stream.pointee.msg.map { String(cString: $0) } ?? "unexpected end of data"
                throw Problem(
                    .badRequest,
                    "The body is not valid gzip: \(reason). Send the compressed bytes unchanged "
                        + "(curl --data-binary), or omit Content-Encoding if the body is not compressed."
                )
            }
        }
    }
}
