import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemHTTPTransport
import TandemSecurity

/// The `Authorization` header of AWS Signature Version 4.
struct SignatureV4 {
    static let algorithm = "AWS4-HMAC-SHA256"
    private static let skewMilliseconds: UInt64 = 15 * 60_000

    let keyID: String
    /// The date, the region, the service and a terminator.
    private let scope: [Substring]
    private let signedHeaders: [Substring]
    private let signature: Substring

    init(header: String) throws(SQSError) {
        let parts = header.utf8.split { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: ",") }
        func values(_ prefix: String, separator: Unicode.Scalar) -> [Substring] {
            let value = parts.first { $0.starts(with: prefix.utf8) }?.dropFirst(prefix.utf8.count)
            return value?.split(separator: UInt8(ascii: separator)).map { Substring($0) } ?? []
        }
        let credential = values("Credential=", separator: "/")
        signedHeaders = values("SignedHeaders=", separator: ";")
        guard credential.count == 5, credential.suffix(2) == ["sqs", "aws4_request"],
            let signature = values("Signature=", separator: " ").first,
            ["host", "x-amz-target"].allSatisfy(signedHeaders.contains), Set(signedHeaders).count == signedHeaders.count
        else {
            throw SQSError(
                .incompleteSignature,
                "Authorization needs Credential=KEY/DATE/REGION/sqs/aws4_request, SignedHeaders with host and "
                    + "x-amz-target, and Signature."
            )
        }
        keyID = String(credential[0])
        scope = Array(credential[1...])
        self.signature = signature
    }

    func verify(_ request: Request, secretKey: String, now: Timestamp) throws(SQSError) {
        guard let date = request.header(.amzDate), let time = Self.time(date), date.prefix(8) == scope[0] else {
            throw SQSError(.incompleteSignature, "X-Amz-Date must be YYYYMMDDTHHMMSSZ, on the date of the Credential.")
        }
        guard max(time, now).millisecondsSinceEpoch - min(time, now).millisecondsSinceEpoch <= Self.skewMilliseconds
        else {
            throw SQSError(.requestExpired, "X-Amz-Date is more than 15 minutes from \(now). Check the client's clock.")
        }
        let hash = Crypto.hex(Crypto.sha256(Array(canonical(request).utf8)))
        let text = [Self.algorithm, date, scope.joined(separator: "/"), hash].joined(separator: "\n")
        let key = scope.reduce(Array("AWS4\(secretKey)".utf8)) { Crypto.hmac(Array($1.utf8), key: $0) }
        let expected = Crypto.hex(Crypto.hmac(Array(text.utf8), key: key))
        guard Crypto.constantTimeEqual(Array(expected.utf8), Array(signature.utf8)) else {
            throw SQSError(
                .signatureDoesNotMatch,
                "The signature does not match. Check AWS_SECRET_ACCESS_KEY, and that no proxy changes Host or the path."
            )
        }
    }

    private func canonical(_ request: Request) -> String {
        let path = request.path.percentEncoded(keeping: "/").percentEncoded(keeping: "/")
        let query = request.query.map { ($0.name.percentEncoded(), $0.value.percentEncoded()) }.sorted(by: <)
        let headers = signedHeaders.map { name in
            let value = HTTPField.Name(String(name)).flatMap(request.header) ?? ""
            return "\(name):\(value.split(separator: " ").joined(separator: " "))\n"
        }
        return [
            request.method.rawValue, path, query.map { "\($0)=\($1)" }.joined(separator: "&"), headers.joined(),
            signedHeaders.joined(separator: ";"), Crypto.hex(Crypto.sha256(request.body)),
        ].joined(separator: "\n")
    }

    /// Parses the basic format of ISO 8601, such as `20260131T235959Z`.
    private static func time(_ basic: String) -> Timestamp? {
        let bytes = Array(basic.utf8)
        guard bytes.count == 16 else { return nil }
        func text(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
        let day = "\(text(0..<4))-\(text(4..<6))-\(text(6..<8))"
        let time = "\(text(9..<11)):\(text(11..<13)):\(text(13..<15))"
        return Timestamp(lenient: day + text(8..<9) + time + text(15..<16))
    }
}
