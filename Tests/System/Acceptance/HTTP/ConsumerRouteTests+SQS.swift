import HTTPTypes
import TandemHTTPClient
import TandemHTTPTransport
import XCTest

/// The main path of the SQS protocol. The phase `sqs` tests it thoroughly with real clients.
extension ConsumerRouteTests {
    private func sqs(
        _ action: String,
        _ members: String,
        status: Int = 200,
        invocationHeader: String = "amz-sdk-invocation-id"
    ) async throws -> JSONValue {
        var headers = HTTPFields()
        headers[try XCTUnwrap(.init("X-Amz-Target"))] = "AmazonSQS.\(action)"
        headers[try XCTUnwrap(.init(invocationHeader))] = party
        let request = HTTPClientRequest(
            method: .post,
            url: last.url,
            headers: headers,
            body: Array("{\(members)}".utf8)
        )
        let response = try await last.client.send(request)
        XCTAssertEqual(response.status.code, status, String(decoding: response.body, as: UTF8.self))
        return try JSONValue(response.body)
    }

    func testSQSQueueIsAlsoAccessibleThroughTheNativeAPI() async throws {
        let url = try await sqs("CreateQueue", #""QueueName":"\#(party)""#).QueueUrl
        XCTAssertEqual("\(url)", "\(last.url)/123456789012/\(party)")
        let queue = #""QueueUrl":"\#(url)""#
        for _ in 1...2 {
            let sent = try await sqs("SendMessage", queue + #","MessageBody":"hello""#)
            XCTAssertEqual("\(sent.MD5OfMessageBody)", "5d41402abc4b2a76b9719d911017c592")
        }
        _ = try await send("native")
        let messages = try await sqs("ReceiveMessage", queue + #","MaxNumberOfMessages":10"#).Messages
        XCTAssertEqual("\(messages.items.map(\.Body))", "[hello, native]")
        let entries = #"[{"Id":"a","ReceiptHandle":"\#(messages[0].ReceiptHandle)"},{"Id":"b","ReceiptHandle":"x"}]"#
        let deleted = try await sqs("DeleteMessageBatch", queue + #","Entries":\#(entries)"#)
        XCTAssertEqual("\(deleted.Successful[0].Id) \(deleted.Failed[0].Code)", "a ReceiptHandleIsInvalid")
        let leased = try await node.expect(200, "GET /consumers/\(party)").leased
        XCTAssertEqual("\(leased)", "1")
        _ = try await sqs("DeleteQueue", queue)
        let error = try await sqs("SendMessage", queue + #","MessageBody":"late""#, status: 400)
        XCTAssertEqual("\(error.__type)", "com.amazonaws.sqs#QueueDoesNotExist")
    }

    func testSQSRetryOfThePHPSDKIsStoredOnce() async throws {
        let url = try await sqs("CreateQueue", #""QueueName":"\#(party)""#).QueueUrl
        let queue = #""QueueUrl":"\#(url)""#
        for _ in 1...2 {
            _ = try await sqs("SendMessage", queue + #","MessageBody":"a""#, invocationHeader: "aws-sdk-invocation-id")
        }
        let messages = try await sqs("ReceiveMessage", queue + #","MaxNumberOfMessages":10"#).Messages
        XCTAssertEqual("\(messages.items.map(\.Body))", "[a]")
        _ = try await sqs("DeleteQueue", queue)
    }

    func testSQSWorkerCannotAcknowledgeACancelledJob() async throws {
        let url = try await sqs("CreateQueue", #""QueueName":"\#(party)""#).QueueUrl
        let queue = #""QueueUrl":"\#(url)""#
        _ = try await send("hangs")
        let handle = try await sqs("ReceiveMessage", queue).Messages[0].ReceiptHandle
        let id = try await node.expect(200, "GET /consumers/\(party)/open").open[0].message.id
        try await node.expect(200, "POST /consumers/\(party)/cancel", #"{"ids":[\#(id)]}"#)
        _ = try await sqs("DeleteMessage", queue + #","ReceiptHandle":"\#(handle)""#)
        let job = try await node.expect(200, "GET /consumers/\(party)/messages/\(id)")
        XCTAssertEqual("\(job.state)", "dead")
        _ = try await sqs("DeleteQueue", queue)
    }
}
