import HTTPTypes
package import TandemHTTPServer
package import TandemSharedAPI

/// An error with a code from the SQS documentation.
package struct SQSError: ResponseError {
    enum Code: String {
        case accessDenied, batchEntryIdsNotDistinct, batchRequestTooLong, emptyBatchRequest, expiredToken
        case incompleteSignature, internalFailure, invalidAction, invalidAttributeName, invalidAttributeValue
        case invalidBatchEntryId, invalidClientTokenId, invalidMessageContents, invalidParameterValue, invalidSecurity
        case messageNotInflight, missingParameter, overLimit, queueDoesNotExist, queueNameExists, receiptHandleIsInvalid
        case requestExpired, requestThrottled, serviceUnavailable, signatureDoesNotMatch, tooManyEntriesInBatchRequest
        case resourceNotFoundException, unsupportedOperation, unsupportedProtocol

        var name: String { rawValue.prefix(1).uppercased() + rawValue.dropFirst() }

        /// The code in the older Query protocol, which the SDKs still show to programs.
        var queryName: String {
            switch self {
            case .queueDoesNotExist: "AWS.SimpleQueueService.NonExistentQueue"
            case .queueNameExists: "QueueAlreadyExists"
            case .batchEntryIdsNotDistinct, .batchRequestTooLong, .emptyBatchRequest, .invalidBatchEntryId,
                .messageNotInflight, .tooManyEntriesInBatchRequest, .unsupportedOperation:
                "AWS.SimpleQueueService.\(name)"
            default: name
            }
        }

        var status: HTTPResponse.Status {
            switch self {
            case .accessDenied, .expiredToken, .invalidClientTokenId, .invalidSecurity, .overLimit, .requestThrottled,
                .signatureDoesNotMatch:
                .forbidden
            case .resourceNotFoundException: .notFound
            case .internalFailure: .internalServerError
            case .serviceUnavailable: .serviceUnavailable
            default: .badRequest
            }
        }
    }

    let code: Code
    let message: String

    init(_ code: Code, _ message: String) { (self.code, self.message) = (code, message) }

    init(_ error: any Error) {
        switch error {
        case let error as SQSError: self = error
        case let problem as Problem: self.init(problem: problem)
        default: self.init(.internalFailure, "\(error)")
        }
    }

    package init(problem: Problem) {
        let (type, detail) = (problem.type, problem.detail)
        switch (type, type.status.code) {
        case (.noSuchConsumer, _): self = .noSuchQueue
        case (.tlsRequired, _): self.init(.invalidSecurity, detail)
        case (.tokenMissing, _): self = .unknownKey
        case (.tokenExpired, _): self.init(.expiredToken, detail)
        case (_, 422) where detail.hasPrefix("The field labels "):
            self.init(.invalidParameterValue, "The queue's tags and policies are too large together. \(detail)")
        case (_, 401): self.init(.invalidClientTokenId, detail)
        case (_, 403): self.init(.accessDenied, detail)
        case (_, 429): self.init(.requestThrottled, detail)
        case (_, 503): self.init(.serviceUnavailable, detail)
        case (_, 507): self.init(.overLimit, detail)
        case (_, 500...): self.init(.internalFailure, detail)
        default: self.init(.invalidParameterValue, detail)
        }
    }

    static let noSuchQueue = SQSError(.queueDoesNotExist, "The queue does not exist, or the key has no scope for it.")
    static let unknownKey = SQSError(
        .invalidClientTokenId,
        "The access key is not from this cluster. Create one with tandem token new --sqs."
    )

    static func missing(_ name: String) -> SQSError {
        SQSError(.missingParameter, "The request must contain the parameter \(name).")
    }

    static func unsupported(_ feature: String) -> SQSError {
        SQSError(.unsupportedOperation, "Tandem does not support \(feature).")
    }

    package func response(to request: Request) -> Response { response }

    var response: Response {
        if code == .unsupportedProtocol { return xmlResponse }
        var response = Response.sqs { json in
            json.add("__type", "com.amazonaws.sqs#\(code.name)")
            json.add("message", message)
        }
        response.status = code.status
        response.headers[.queryError] = "\(code.queryName);\(code.status.code < 500 ? "Sender" : "Receiver")"
        return response
    }

    /// For clients of the Query protocol. The message must not contain markup.
    private var xmlResponse: Response {
        let error = "<Type>Sender</Type><Code>\(code.name)</Code><Message>\(message)</Message>"
        let body = Array("<ErrorResponse><Error>\(error)</Error></ErrorResponse>".utf8)
        return Response(status: code.status, headers: [.contentType: "text/xml"], body: body)
    }
}

extension Response {
    static func sqs(_ members: (inout [UInt8]) -> Void = { _ in }) -> Response {
        Response(status: .ok, headers: [.contentType: "application/x-amz-json-1.0"], body: .object(members))
    }
}
