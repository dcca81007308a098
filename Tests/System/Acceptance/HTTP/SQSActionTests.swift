import Foundation
import HTTPTypes
import TandemHTTPClient
import TandemHTTPTransport
import XCTest

/// The actions of the SQS API over plain HTTP. The phase `sqs` tests them with real SDKs.
final class SQSActionTests: AcceptanceTestCase {
    private func post(_ action: String, _ fields: [String: Any]) async throws -> HTTPClientResponse {
        var headers = HTTPFields()
        headers[try XCTUnwrap(.init("X-Amz-Target"))] = "AmazonSQS.\(action)"
        let body = Array(try JSONSerialization.data(withJSONObject: fields))
        return try await node.client.send(
            HTTPClientRequest(method: .post, url: node.url, headers: headers, body: body, timeout: .seconds(30))
        )
    }

    /// Calls an action on this test's queue, unless `fields` names a queue, and asserts that it returns `error`.
    @discardableResult
    private func sqs(_ action: String, _ fields: [String: Any] = [:], error: String? = nil, line: UInt = #line)
        async throws -> JSONValue
    {
        let namesQueue = fields.keys.contains { $0.hasPrefix("Queue") || $0 == "SourceArn" }
        let response = try await post(action, namesQueue ? fields : fields.merging(["QueueUrl": party]) { $1 })
        let value = try JSONValue(response.body)
        let text = String(decoding: response.body, as: UTF8.self)
        XCTAssertEqual(response.status.code, error == nil ? 200 : 400, text, line: line)
        if let error { XCTAssertEqual("\(value.__type)", "com.amazonaws.sqs#\(error)", text, line: line) }
        return value
    }

    private func createQueue(_ attributes: [String: String] = [:]) async throws {
        try await sqs("CreateQueue", ["QueueName": party, "Attributes": attributes])
    }

    private func receive(from queue: String? = nil, wait: Int = 0) async throws -> [JSONValue] {
        let fields: [String: Any] = [
            "QueueUrl": queue ?? party, "MaxNumberOfMessages": 10, "WaitTimeSeconds": wait,
            "MessageSystemAttributeNames": ["All"], "MessageAttributeNames": ["All"],
        ]
        return try await sqs("ReceiveMessage", fields).Messages.items
    }

    /// The numbers of visible, in-flight and delayed messages.
    private func counts() async throws -> String {
        let attributes = try await sqs("GetQueueAttributes", ["AttributeNames": ["All"]]).Attributes
        return ["", "NotVisible", "Delayed"].map { "\(attributes[dynamicMember: "ApproximateNumberOfMessages\($0)"])" }
            .joined(separator: " ")
    }

    private func assertText(_ value: Any, _ expected: String, line: UInt = #line) {
        XCTAssertEqual("\(value)", expected, line: line)
    }

    func testQueuesAreCreatedListedAndDeleted() async throws {
        let urls = ["a", "b"].map { "\(node.url)/123456789012/\(party)-\($0)" }
        for name in ["a", "b", "a"] { try await sqs("CreateQueue", ["QueueName": "\(party)-\(name)"]) }
        let conflict: [String: Any] = ["QueueName": "\(party)-a", "Attributes": ["VisibilityTimeout": "5"]]
        try await sqs("CreateQueue", conflict, error: "QueueNameExists")
        assertText(try await sqs("GetQueueUrl", ["QueueName": "\(party)-b"]).QueueUrl, urls[1])

        let first = try await sqs("ListQueues", ["QueueNamePrefix": party, "MaxResults": 1])
        assertText(first.QueueUrls.items, "[\(urls[0])]")
        let rest = try await sqs("ListQueues", ["QueueNamePrefix": party, "NextToken": "\(first.NextToken)"])
        assertText(rest.QueueUrls.items, "[\(urls[1])]")

        try await sqs("DeleteQueue", ["QueueUrl": urls[0]])
        try await sqs("GetQueueUrl", ["QueueName": "\(party)-a"], error: "QueueDoesNotExist")
    }

    func testAttributesAndTagsAreStored() async throws {
        try await createQueue(["VisibilityTimeout": "120"])
        try await sqs("SetQueueAttributes", ["Attributes": ["DelaySeconds": "5"]])
        try await sqs("SetQueueAttributes", ["Attributes": ["DelaySeconds": "901"]], error: "InvalidAttributeValue")
        try await sqs("SetQueueAttributes", ["Attributes": ["Color": "red"]], error: "InvalidAttributeName")
        let attributes = try await sqs("GetQueueAttributes", ["AttributeNames": ["All"]]).Attributes
        assertText([attributes.VisibilityTimeout, attributes.DelaySeconds], "[120, 5]")
        assertText(attributes.MessageRetentionPeriod, "345600")
        assertText(attributes.QueueArn, "arn:aws:sqs:us-east-1:123456789012:\(party)")

        try await sqs("TagQueue", ["Tags": ["team": "shop", "tier": "1"]])
        try await sqs("UntagQueue", ["TagKeys": ["tier"]])
        let tags = try await sqs("ListQueueTags").Tags
        assertText([tags.team, tags.tier], "[shop, absent]")
    }

    func testMessageAttributesKeepTheirTypesAndDigest() async throws {
        try await createQueue()
        let attributes = [
            "count": ["DataType": "Number", "StringValue": "42"], "raw": ["DataType": "Binary", "BinaryValue": "AAH/"],
            "text": ["DataType": "String", "StringValue": "Number:1"],
        ]
        let sent = try await sqs("SendMessage", ["MessageBody": "hello", "MessageAttributes": attributes])
        let messages = try await receive()
        let message = try XCTUnwrap(messages.first)
        assertText(message.MessageId, "\(sent.MessageId)")
        // Computed separately, by the algorithm in the SQS Developer Guide.
        for value in [sent, message] { assertText(value.MD5OfMessageAttributes, "da10ea1f2c81941e133effba315b6037") }
        for (name, members) in attributes {
            let attribute = message.MessageAttributes[dynamicMember: name]
            for (member, value) in members { assertText(attribute[dynamicMember: member], value) }
        }
    }

    func testEntriesOfABatchFailSeparately() async throws {
        try await createQueue(["VisibilityTimeout": "600"])
        let entries = [("a", "one"), ("b", "\u{0}"), ("c", "two")].map { ["Id": $0.0, "MessageBody": $0.1] }
        let sent = try await sqs("SendMessageBatch", ["Entries": entries])
        assertText(sent.Successful.items.map(\.Id), "[a, c]")
        assertText(sent.Failed.items.map { [$0.Id, $0.Code] }, "[[b, InvalidMessageContents]]")

        let messages = try await receive()
        assertText(messages.map(\.Body), "[one, two]")
        let handles = messages.map { ["Id": "\($0.Body)", "ReceiptHandle": "\($0.ReceiptHandle)"] }
        assertText(try await sqs("DeleteMessageBatch", ["Entries": [handles[0]]]).Failed.items, "[]")
        let releases = handles.map { ($0 as [String: Any]).merging(["VisibilityTimeout": 0]) { $1 } }
        let changed = try await sqs("ChangeMessageVisibilityBatch", ["Entries": releases])
        assertText([changed.Failed, changed.Successful].map { $0.items.map(\.Id) }, "[[one], [two]]")
        assertText(try await receive(wait: 20).map(\.Body), "[two]")
    }

    func testAMessageIsHiddenUntilItsVisibilityTimeoutEnds() async throws {
        try await createQueue(["VisibilityTimeout": "600"])
        try await sqs("SendMessage", ["MessageBody": "job"])
        assertText(try await counts(), "1 0 0")
        let first = try await receive()
        assertText(try await receive(), "[]")
        assertText(try await counts(), "0 1 0")

        let handle = "\(try XCTUnwrap(first.first).ReceiptHandle)"
        try await sqs("ChangeMessageVisibility", ["ReceiptHandle": handle, "VisibilityTimeout": 1])
        let second = try await receive(wait: 20)
        assertText(second.map(\.Attributes.ApproximateReceiveCount), "[2]")
        let late: [String: Any] = ["ReceiptHandle": handle, "VisibilityTimeout": 500]
        try await sqs("ChangeMessageVisibility", late)
        try await sqs("DeleteMessage", ["ReceiptHandle": handle])
        try await sqs("ChangeMessageVisibility", late, error: "InvalidParameterValue")
        assertText(try await counts(), "0 0 0")
    }

    func testDelayedMessagesArriveLaterAndAPurgeCancelsThem() async throws {
        try await createQueue(["VisibilityTimeout": "600"])
        try await sqs("SendMessage", ["MessageBody": "late", "DelaySeconds": 900])
        try await sqs("SendMessage", ["MessageBody": "soon", "DelaySeconds": 1])
        assertText(try await receive(wait: 20).map(\.Body), "[soon]")
        try await sqs("SendMessage", ["MessageBody": "now"])
        assertText(try await counts(), "1 1 1")
        try await sqs("PurgeQueue")
        assertText(try await counts(), "0 0 0")
        assertText(try await node.expect(200, "GET /consumers/\(party)").totals.skipped, "2")
    }

    func testDeadLetterMovesAtTheNextReceiveAndAMoveTaskReturnsIt() async throws {
        let dead = "\(party)-dead"
        let policy = #"{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:123456789012:\#(dead)","maxReceiveCount":1}"#
        try await sqs("CreateQueue", ["QueueName": dead])
        try await createQueue(["RedrivePolicy": policy, "VisibilityTimeout": "0"])
        let sources = try await sqs("ListDeadLetterSourceQueues", ["QueueUrl": dead]).queueUrls
        assertText(sources.items, "[\(node.url)/123456789012/\(party)]")
        try await sqs("SendMessage", ["MessageBody": "poison"])
        assertText(try await receive().map(\.Body), "[poison]")
        assertText(try await receive(wait: 1), "[]")
        assertText(try await counts(), "0 0 0")
        let moved: [JSONValue] = try await receive(from: dead, wait: 20)
        assertText(moved.map { [$0.Body, $0.Attributes.ApproximateReceiveCount] }, "[[poison, 2]]")

        let handle = "\(try XCTUnwrap(moved.first).ReceiptHandle)"
        try await sqs("ChangeMessageVisibility", ["QueueUrl": dead, "ReceiptHandle": handle, "VisibilityTimeout": 0])
        let source: [String: Any] = ["SourceArn": "arn:aws:sqs:us-east-1:123456789012:\(dead)"]
        try await sqs("StartMessageMoveTask", source)
        assertText(try await receive(wait: 20).map(\.Body), "[poison]")
        assertText(try await sqs("ListMessageMoveTasks", source).Results[0].ApproximateNumberOfMessagesMoved, "1")
    }

    func testFIFOQueueDropsDuplicatesAndLocksAGroupWhileItIsInFlight() async throws {
        let name = "\(party).fifo"
        try await sqs("CreateQueue", ["QueueName": name, "Attributes": ["FifoQueue": "true"]])
        func send(_ body: String, id: String) async throws {
            let fields = ["QueueUrl": name, "MessageBody": body, "MessageGroupId": "g", "MessageDeduplicationId": id]
            try await sqs("SendMessage", fields)
        }
        for (body, id) in [("one", "1"), ("again", "1"), ("two", "2")] { try await send(body, id: id) }
        let messages: [JSONValue] = try await receive(from: name)
        assertText(messages.map(\.Body), "[one, two]")
        try await send("three", id: "3")
        for message in messages {
            assertText(try await receive(from: name), "[]")
            try await sqs("DeleteMessage", ["QueueUrl": name, "ReceiptHandle": "\(message.ReceiptHandle)"])
        }
        try await send("one", id: "1")
        assertText(try await receive(from: name).map(\.Body), "[three]")
    }

    func testFIFODeadLetterCanBeSentBackWithItsDeduplicationID() async throws {
        let (source, dead) = ("\(party).fifo", "\(party)-dead.fifo")
        let policy = #"{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:123456789012:\#(dead)","maxReceiveCount":1}"#
        try await sqs("CreateQueue", ["QueueName": dead, "Attributes": ["FifoQueue": "true"]])
        let attributes = ["FifoQueue": "true", "RedrivePolicy": policy, "VisibilityTimeout": "0"]
        try await sqs("CreateQueue", ["QueueName": source, "Attributes": attributes])
        var id = "first"
        for _ in 1...2 {
            let fields = [
                "QueueUrl": source, "MessageBody": "job", "MessageGroupId": "g", "MessageDeduplicationId": id,
            ]
            let sent = try await sqs("SendMessage", fields)
            assertText(try await receive(from: source).map(\.Attributes.MessageDeduplicationId), "[\(id)]")
            assertText(try await receive(from: source, wait: 1), "[]")
            let moved = try await receive(from: dead, wait: 20)
            let letter = try XCTUnwrap(moved.first)
            id = "\(letter.Attributes.MessageDeduplicationId)"
            assertText(sent.MessageId, id)
            try await sqs("DeleteMessage", ["QueueUrl": dead, "ReceiptHandle": "\(letter.ReceiptHandle)"])
        }
    }

    func testInvalidRequestsGetSQSErrorCodes() async throws {
        try await sqs("ReceiveMessage", error: "QueueDoesNotExist")
        try await createQueue()
        try await sqs("Dance", error: "InvalidAction")
        try await sqs("AddPermission", error: "UnsupportedOperation")
        try await sqs("CreateQueue", ["QueueName": "a b"], error: "InvalidParameterValue")
        try await sqs("SendMessage", error: "MissingParameter")
        try await sqs("ReceiveMessage", ["MaxNumberOfMessages": 11], error: "InvalidParameterValue")
        try await sqs("DeleteMessage", ["ReceiptHandle": "other:1-1"], error: "ReceiptHandleIsInvalid")
        let batches: [String: [String]] = [
            "EmptyBatchRequest": [], "BatchEntryIdsNotDistinct": ["a", "a"], "InvalidBatchEntryId": ["a b"],
            "TooManyEntriesInBatchRequest": (0...10).map { "\($0)" },
        ]
        for (error, ids) in batches {
            try await sqs("SendMessageBatch", ["Entries": ids.map { ["Id": $0, "MessageBody": "x"] }], error: error)
        }
        assertText(try await counts(), "0 0 0")
    }
}
