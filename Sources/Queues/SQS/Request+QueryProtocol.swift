import HTTPTypes
import TandemHTTPServer

/// Recognizes the Query protocol, which older SQS clients and all SNS clients use, in order to refuse it by name.
extension Request {
    private static let snsVersion: String = "2010-03-31"

    /// Before the body has arrived, any form without credentials may be such a request.
    var usesQueryProtocol: Bool {
        guard Queue.isEndpoint(path: path) else { return false }
        if query.contains(where: { $0.0 == "Action" }) { return true }
        let isForm = header(.contentType)?.hasPrefix("application/x-www-form-urlencoded") == true
        return method == .post && isForm && header(.authorization) == nil && (body.isEmpty || formHas("Action="))
    }

    var protocolError: SQSError {
        let isSNS =
            header(.authorization)?.contains("/sns/aws4_request") == true || formHas("Version=\(Self.snsVersion)")
            || query.contains { $0 == ("Version", Self.snsVersion) }
        return SQSError(
            .unsupportedProtocol,
            isSNS
                ? "Tandem does not support SNS. For fan-out, create several consumers with the native API."
                : "Tandem supports the JSON protocol of SQS, but not its Query protocol. Upgrade the AWS SDK or CLI."
        )
    }

    private func formHas(_ start: String) -> Bool {
        body.lazy.split(separator: UInt8(ascii: "&"), maxSplits: 100).contains { $0.starts(with: start.utf8) }
    }
}
