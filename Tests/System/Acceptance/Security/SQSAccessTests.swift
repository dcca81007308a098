import Foundation
import TandemTesting
import XCTest

/// curl signs SQS requests to a secured cluster.
final class SQSAccessTests: SecuredClusterTestCase {
    /// Calls an action with the access key in the file `key`, and returns the status and the response.
    private func call(_ action: String, _ body: String, at url: String, key: String) throws -> String {
        try shell(
            """
            source \(key)
            curl --silent --show-error --noproxy '*' --cacert tandem.secret.ca.pem --write-out ' %{http_code}' \
                --aws-sigv4 aws:amz:us-east-1:sqs --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
                --header 'X-Amz-Target: AmazonSQS.\(action)' --header 'Content-Type: application/x-amz-json-1.0' \
                --data '\(body)' \(url)/
            """
        )
    }

    private func assertHas(_ response: String, _ parts: String..., line: UInt = #line) {
        for part in parts { XCTAssertTrue(response.contains(part), "no \(part) in \(response)", line: line) }
    }

    func testConfinedKeyUsesOnlyTheQueuesInItsPrefix() async throws {
        let url: String = try await start(nodes: 1).urls[0]
        for name in ["shop", "blog"] {
            try shell(
                "tandem token new \(name) --sqs --prefix \(name)- --scope send receive --secret tandem.secret >\(name)"
            )
            assertHas(try call("CreateQueue", #"{"QueueName":"\#(name)-jobs"}"#, at: url, key: name), " 200")
        }
        let send = #"{"QueueUrl":"shop-jobs","MessageBody":"\#(Self.confidential)"}"#
        let queue = #"{"QueueUrl":"shop-jobs"}"#
        assertHas(try call("SendMessage", send, at: url, key: "shop"), " 200")
        assertHas(try call("SendMessage", send, at: url, key: "blog"), "#QueueDoesNotExist")
        assertHas(try call("CreateQueue", #"{"QueueName":"shop-new"}"#, at: url, key: "blog"), "#AccessDenied")
        for action in ["ReceiveMessage", "PurgeQueue", "DeleteQueue", "GetQueueAttributes", "ListQueueTags"] {
            let response: String = try call(action, queue, at: url, key: "blog")
            XCTAssertTrue(response.contains("#AccessDenied") || response.contains("#QueueDoesNotExist"), response)
        }
        let listed: String = try call("ListQueues", "{}", at: url, key: "blog")
        XCTAssertTrue(listed.contains("blog-jobs") && !listed.contains("shop"), listed)
        assertHas(try call("ReceiveMessage", queue, at: url, key: "shop"), Self.confidential, " 200")
        assertHas(try call("DeleteQueue", queue, at: url, key: "shop"), " 200")
    }

    func testNewQueuesFreeTheirMessagesIfTheKeyMayDeleteThem() async throws {
        let url = try await start(nodes: 1, flags: ["--sqs-remove-handled", "1h"]).urls[0]
        try shell(
            """
            tandem token new owner --sqs --scope send receive --secret tandem.secret >owner
            tandem token new worker --sqs --scope send:sqs receive --to-any --secret tandem.secret >worker
            """
        )
        for (queue, key) in [("jobs", "owner"), ("jobs", "worker"), ("plain", "worker"), ("plain", "owner")] {
            assertHas(try call("CreateQueue", #"{"QueueName":"\#(queue)"}"#, at: url, key: key), " 200")
            assertHas(
                try call("SendMessage", #"{"QueueUrl":"\#(queue)","MessageBody":"x"}"#, at: url, key: key),
                " 200"
            )
        }
        let list = "tandem queue list --json --secret tandem.secret | grep removeHandled"
        let cleaning = try shell(list).split(separator: "\n")
        XCTAssertEqual(cleaning.map { $0.contains(#""name":"jobs""#) && $0.contains(#""removeHandled":"1h""#) }, [true])
        try shell("until grep -q 'without removeHandled.*queue=plain.*scope send' a.log; do sleep 0.05; done")

        // Deleting a queue frees only the messages that its setting covers.
        try shell("tandem queue set jobs --remove-handled 0s --secret tandem.secret")
        for queue in ["plain", "jobs"] {
            assertHas(try call("DeleteQueue", #"{"QueueUrl":"\#(queue)"}"#, at: url, key: "worker"), " 200")
        }
        try shell(
            """
            stored() { tandem retention usage --secret tandem.secret | awk '$2 ~ /^[1-9]/ { print $1, $2 }' | xargs; }
            until [ "$(stored)" = "plain 2 (all) 2" ]; do sleep 0.05; done
            """
        )
    }

    func testEveryNodeRequiresAValidSignatureAndScope() async throws {
        let cluster = try await start(nodes: 2)
        try shell(
            """
            tandem token new worker --sqs --scope send:sqs receive --to-any --secret tandem.secret >worker
            tandem token new reader --sqs --scope receive:jobs --secret tandem.secret >reader
            sed '/SECRET/s/$/0/' worker >forged
            tandem secret new other.secret >other.token
            tandem token new worker --sqs --scope admin --secret other.secret >foreign
            """
        )
        assertHas(try call("CreateQueue", #"{"QueueName":"jobs"}"#, at: cluster.urls[0], key: "worker"), " 200")
        let send = #"{"QueueUrl":"jobs","MessageBody":"\#(Self.confidential)"}"#
        let queue = #"{"QueueUrl":"jobs"}"#
        // One of the nodes forwards the requests.
        for url in cluster.urls {
            assertHas(try call("SendMessage", send, at: url, key: "forged"), "#SignatureDoesNotMatch", " 403")
            assertHas(try call("SendMessage", send, at: url, key: "foreign"), "#InvalidClientTokenId", " 403")
            assertHas(try call("SendMessage", send, at: url, key: "reader"), "#AccessDenied", " 403")
            XCTAssertEqual(try call("ReceiveMessage", queue, at: url, key: "reader"), "{} 200")
            assertHas(try call("SendMessage", send, at: url, key: "worker"), "MessageId", " 200")
            assertHas(try call("ReceiveMessage", queue, at: url, key: "forged"), "#SignatureDoesNotMatch", " 403")
            assertHas(try call("ReceiveMessage", queue, at: url, key: "reader"), Self.confidential, " 200")
        }

        // One large message uses the key's rate for a minute.
        let large = #"{"QueueUrl":"jobs","MessageBody":"\#(String(repeating: "x", count: 1_000_000))"}"#
        try large.write(to: cluster.directory.appendingPathComponent("large"), atomically: true, encoding: .utf8)
        try shell("tandem token new slow --sqs --rate 1 --scope send:sqs receive --to-any --secret tandem.secret >slow")
        assertHas(try call("SendMessage", "@large", at: cluster.urls[0], key: "slow"), " 200")
        assertHas(try call("ReceiveMessage", queue, at: cluster.urls[0], key: "slow"), "#RequestThrottled")
        let deletion = #"{"QueueUrl":"jobs","ReceiptHandle":"jobs:1-1"}"#
        assertHas(try call("DeleteMessage", deletion, at: cluster.urls[0], key: "slow"), " 200")

        let primary = cluster.url(of: try await cluster.primary())
        try shell("tandem token revoke reader --secret tandem.secret")
        assertHas(try call("ReceiveMessage", queue, at: primary, key: "reader"), "#InvalidClientTokenId", " 403")
        // The nodes write their logs asynchronously.
        let denials = [
            "SQS SendMessage.* address=127.0.0.1 .*denied.*subject=reader target=jobs",
            "address=127.0.0.1 .*token-revoked.*subject=reader",
        ]
        for denial in denials {
            try shell("until grep -q 'audit .*\(denial)' a.log b.log; do sleep 0.05; done")
        }
    }
}
