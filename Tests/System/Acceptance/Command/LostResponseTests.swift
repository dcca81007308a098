import Foundation
import SocketTestSupport
import Synchronization
import XCTest

/// What `tandem send` reports if a response is lost, and the retry is rejected.
final class LostResponseTests: CommandTestCase {
    private static let expiredLine = #"{"sender":"a","recipient":"b","content":"c","expires":"2020-01-01T00:00:00Z"}"#
    private static let liveLine = #"{"sender":"a","recipient":"b","content":"c"}"#

    /// Starts a server that is unavailable before this write, hangs up on it, and rejects later ones as expired.
    private func serve(losingWrite lost: Int) throws -> String {
        let writes = Atomic(0)
        let server = try TestServer { connection in
            while let request = connection.readRequest(), request.line.hasPrefix("POST") {
                let number = writes.add(1, ordering: .relaxed).newValue
                guard number != lost else { return }
                let (status, name) = number < lost ? (503, "no-primary") : (422, "invalid-field")
                connection.respond(
                    "\(status) Problem",
                    headers: ["Content-Type: application/problem+json"],
                    body: """
                        {"type":"/problems/\(name)","title":"Problem","status":\(status),"outcome":"not-accepted",\
                        "detail":"expires is in the past","field":"expires","position":1}
                        """
                )
            }
        }
        addTeardownBlock { server.stop() }
        return server.url
    }

    func testABatchInDoubtIsNotSkippedAsExpired() throws {
        let input = [Self.expiredLine, Self.liveLine, Self.liveLine, ""].joined(separator: "\n")
        let result = try tandem("send", "--json", "--url", serve(losingWrite: 1), input: input)
        XCTAssertEqual(result.status, 3, result.errors)
        XCTAssertTrue(result.errors.contains("everything through line 3"), result.errors)
    }

    func testASingleExpiredLineIsSkipped() throws {
        let result = try tandem("send", "--json", "--url", serve(losingWrite: 1), input: Self.expiredLine + "\n")
        XCTAssertEqual(result.status, 0, result.errors)
        XCTAssertTrue(result.errors.contains("Expired messages skipped: 1."), result.errors)
    }

    /// The preloaded library imitates libcurl 8.7. The second write reuses a connection, so libcurl itself resends it.
    func testTheOutcomeIsUnknownWithALibcurlThatCountsNoSentBytes() throws {
        let result = try shell(
            """
            work=$(mktemp -d); trap 'rm -r "$work"' EXIT; cd "$work"
            gcc -shared -fPIC -D_GNU_SOURCE -include dlfcn.h -include stdarg.h -include curl/curl.h -x c -o c.so - <<<'
                curl_version_info_data *curl_version_info(CURLversion age) {
                  static curl_version_info_data version = {.version_num = 0x080701};
                  return &version;
                }
                CURLcode (curl_easy_getinfo)(CURL *easy, CURLINFO info, ...) {
                  va_list arguments;
                  va_start(arguments, info);
                  void *value = va_arg(arguments, void *);
                  va_end(arguments);
                  CURLcode (*real)(CURL *, CURLINFO, ...) = dlsym(RTLD_NEXT, "curl_easy_getinfo");
                  CURLcode code = real(easy, info, value);
                  if (info == CURLINFO_REQUEST_SIZE) *(long *)value = 0;
                  return code;
                }' || exit
            for url in \(serve(losingWrite: 1)) \(serve(losingWrite: 2)); do
                LD_PRELOAD=./c.so "$TANDEM" send --url $url --from a --to b hello
                echo $?
            done
            """
        )
        XCTAssertEqual(result.output, "3\n3\n", result.errors)
    }
}
