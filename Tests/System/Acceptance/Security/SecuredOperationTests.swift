import HTTPTypes
import TandemClient
import TandemTesting
import XCTest

final class SecuredOperationTests: SecuredClusterTestCase {
    /// The backup is much larger than the buffers of a socket and a pipe, so a reader can stall its download.
    private func startNodeWithALargeBackup() async throws {
        _ = try await start(nodes: 1)
        let script = """
            token=$(tandem token new ops --scope admin --secret tandem.secret)
            head -c 900000 /dev/zero | tr '\\0' x >content
            curl -fsS --cacert tandem.secret.ca.pem --oauth2-bearer $token -H 'Content-Type: text/plain' \\
                --data-binary @content "https://$TANDEM_URL/messages?sender=a&recipient=b[1-40]" >/dev/null
            """
        try shell(script)
    }

    func testRevokingAnAdminTokenAbortsItsBackupDownloadSoANewOneCanStart() async throws {
        try await startNodeWithALargeBackup()
        let script = """
            export TANDEM_SECRET=tandem.secret
            token=$(tandem token new ops --scope admin)
            download() { curl -sS --cacert tandem.secret.ca.pem --oauth2-bearer $token https://$TANDEM_URL/backup; }
            exec 3< <(download || echo "curl failed" >status)
            head -c 1 <&3 >/dev/null
            tandem token revoke ops
            until tandem backup complete.backup; do sleep 0.1; done
            test $(wc -c <&3) -lt $(($(wc -c <complete.backup) - 1000000))
            cat status
            """
        try shell(script, says: "Saved a backup", "curl failed")
    }

    func testBackupContinuesAfterItsTokenExpires() async throws {
        try await startNodeWithALargeBackup()
        let script = """
            export TANDEM_SECRET=tandem.secret
            token=$(tandem token new ops --scope admin --valid 4s)
            call() { curl -fsS --cacert tandem.secret.ca.pem --oauth2-bearer $token https://$TANDEM_URL/$1; }
            exec 3< <(call backup)
            head -c 1 <&3 >/dev/null
            while call status >/dev/null; do sleep 0.1; done
            test $(wc -c <&3) -gt 35000000 && echo complete
            """
        try shell(script, says: "401", "complete")
    }

    func testErrorsAndLogsOfASecuredClusterShowHTTPSURLs() async throws {
        let cluster = try await start(nodes: 3)
        let primary = try await cluster.primary()
        let stopped = try XCTUnwrap(cluster.nodes.first { $0 != primary })
        try await cluster.kill(stopped)
        let script = """
            token=$(tandem token new ops --scope admin --secret tandem.secret)
            call() { curl -sS --cacert tandem.secret.ca.pem --oauth2-bearer $token "$@"; }
            until call \(cluster.url(of: primary))/status | grep 'member-unreachable'; do sleep 0.1; done
            call -X POST \(cluster.url(of: primary))/promote -H 'Content-Type: application/json' -d '{"epoch":0}'
            """
        let output = try shell(script, says: "\(cluster.url(of: stopped))/", "The primary is \(primary) at https://")
        for text in [output] + cluster.nodes.map(cluster.log(of:)) { XCTAssertFalse(text.contains("http://"), text) }
    }

    func testCredentialFilesTolerateHarmlessEditsAndErrorsNameTheDefect() async throws {
        _ = try await start(nodes: 1)
        try shell("tandem token new ops --scope admin --secret tandem.secret >token")
        let usages: [(file: String, options: String)] = [
            ("tandem.secret", "--secret edited"), ("tandem.secret.ca.pem", "--ca edited --token-file token"),
            ("token", "--ca tandem.secret.ca.pem --token-file edited"),
        ]
        // A no-break space, indentation, trailing spaces, CRLF, and a byte order mark on a line of its own.
        let edits = #"s/ /\xC2\xA0/; s/^/ \t/; s/$/ \r/; 1s/^/\xEF\xBB\xBF\n/"#
        for (file, options) in usages {
            let status = "tandem status \(options)"
            try shell("sed '\(edits)' \(file) >edited; \(status)", says: "primary")
            try shell("echo >edited; \(status)", status: 1, says: "edited is empty")
            try shell("iconv -t UTF-16 \(file) >edited; \(status)", status: 1, says: "edited is not UTF-8")
        }
        let binary = "openssl x509 -in tandem.secret.ca.pem -outform DER -out edited"
        try shell("\(binary); tandem status --ca edited --token-file token", status: 1, says: "convert DER")
        try shell("tandem status --ca token --token-file token", status: 1, says: "contains no certificate")
    }

    /// `sqs` is the sender of every SQS message, so the documented recipe puts a prefix before each user's name.
    func testUserNamedSQSCannotDeleteSQSMessagesIfUserNamesHaveAPrefix() async throws {
        let cluster = try await start(nodes: 1)
        let job = try await cluster.client().send(from: "sqs", to: "jobs", content: "resize")
        let user = ["Authorization": "Bearer \(try cluster.userToken("user:sqs"))"]
        let api = cluster.api(of: "a")
        try await api.expect(404, "DELETE /messages/\(job.id)", headers: user)
        let own = #"{"sender":"user:sqs","recipient":"user:bob","content":"hello"}"#
        let sent = try await api.expect(201, "POST /messages", own, headers: user)
        try await api.expect(204, "DELETE /messages/\(sent.id)", headers: user)
    }

    func testURLsInUsersDataKeepTheirSchemeOverTLS() async throws {
        let cluster = try await start(nodes: 1)
        let api = cluster.api(of: "a")
        let admin = ["Authorization": "Bearer \(try await cluster.token(for: "ops", scopes: ["admin"]))"]
        let link = #"{"url":"http://shop.test/"}"#
        let recurring = #"{"every":"1h","message":{"sender":"a","recipient":"b","content":\#(link)}}"#
        try await api.expect(201, "PUT /recurring/report", recurring, headers: admin)
        try await api.expect(201, "PUT /consumers/b", #"{"recipient":"b","labels":\#(link)}"#, headers: admin)
        for path in ["/recurring/report", "/recurring", "/backlogs"] {
            let reply = try await api.send(.get, path, headers: admin)
            XCTAssertTrue(reply.text.contains("http://shop.test/"), reply.text)
        }
    }
}
