import APITestSupport
import Consumers
import HTTPServer
import Messaging
import Security
import XCTest

@testable import HTTPAPI
@testable import NodeAPI

final class ConsumerShareTests: SecuredTestCase {
    private func caller(_ change: (inout TokenClaims) -> Void) throws -> Caller {
        .token(try JWT.verify(token("bob", change), secret: configuration.server.credentials.secret))
    }

    private func mayCreate(_ name: ExactText, keep: Bool = false, as caller: Caller) -> Bool {
        var settings = ConsumerSettings(recipient: name)
        settings.keep = keep
        return (try? caller.requireShare(for: name, from: nil, to: settings, in: replica.recentConsumers)) != nil
    }

    func testFullPrefixAffectsOnlyItsOwnScopeAndKeepConsumers() throws {
        var settings = ConsumerSettings(recipient: "a/jobs")
        settings.keep = true
        replica.update { state in
            for number in 1...Caller.consumersMax { state.consumers.apply(.create(ExactText("a/\(number)"), settings)) }
        }
        let user: Caller = try caller {
            $0.scopes = [.receivePrefix("a/x"), .receivePrefix("a/"), .receivePrefix("b/")]
        }
        XCTAssertEqual([mayCreate("a/x", as: user), mayCreate("b/x", as: user)], [false, true])
        let server: Caller = try caller { ($0.scopes, $0.prefix) = ([.receive(nil)], "a/") }
        XCTAssertEqual([true, false].map { mayCreate("a/x", keep: $0, as: server) }, [false, true])
    }
}
