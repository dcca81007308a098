import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemSharedAPI

@testable import TandemSQS

/// The values of `Authorization` and `X-Amz-Date`, a path and a body, separated by line feeds.
struct SignatureTarget: FuzzTarget {
    private let now: Timestamp = Timestamp(millisecondsSinceEpoch: 1_735_787_045_000)

    var seeds: [[UInt8]] {
        let header =
            "AWS4-HMAC-SHA256 Credential=KEY/20250102/us-east-1/sqs/aws4_request, "
            + "SignedHeaders=host;x-amz-date;x-amz-target, Signature=\(String(repeating: "0f", count: 32))"
        return ["/", "/123456789012/a b"].map { Array("\(header)\n20250102T030405Z\n\($0)\n{}".utf8) }
    }

    func parse(_ input: [UInt8]) throws {
        let parts = input.split(separator: 0x0A, maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 4 else { throw Rejected() }
        let texts = parts.map { String(decoding: $0, as: UTF8.self) }
        let headers: HTTPFields = [.amzDate: texts[1], .amzTarget: "AmazonSQS.SendMessage"]
        let request = Request(method: .post, target: texts[2], path: texts[2], headers: headers, body: Array(parts[3]))
        let signature = try SignatureV4(header: texts[0])
        do {
            try signature.verify(request, secretKey: "unknown to the fuzzer", now: now)
        } catch {
            guard error.code == .signatureDoesNotMatch else { throw error }
            return
        }
        preconditionFailure("a forged signature was accepted")
    }
}
