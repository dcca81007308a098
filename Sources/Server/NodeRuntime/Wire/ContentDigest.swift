import FoundationEssentials
package import HTTPTypes
import TandemRaft

/// The checksum of internal requests and responses: a CRC-32C in the `Content-Digest` header (RFC 9530). TCP's checksum
/// has only 16 bits and does not cover corruption inside a machine, and a term or an index with a wrong digit is still
/// valid JSON.
package enum ContentDigest {
    package static let fieldName: HTTPField.Name = {
        guard let name = HTTPField.Name("Content-Digest") else { preconditionFailure("not a field name") }
        return name
    }()

    package static func fieldValue(of content: [UInt8]) -> String {
        var checksum = CRC32C()
        checksum.update(content)
        let bytes = (0..<4).map { UInt8(truncatingIfNeeded: checksum.value >> (24 - 8 * UInt32($0))) }
        return "crc32c=:\(Data(bytes).base64EncodedString()):"
    }

    /// Describes why the content does not match the digest; nil if it matches.
    package static func mismatch(of content: [UInt8], with value: String?) -> String? {
        guard let value else { return "the Content-Digest header is missing" }
        let found = fieldValue(of: content)
        return value == found
            ? nil : "the body was corrupted in transit: its checksum is \(found), but Content-Digest is \(value)"
    }
}
