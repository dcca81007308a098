import APITestSupport
import HTTPTypes
import TandemBroker
import TandemNodeRuntime
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemConsumers
@testable import TandemHTTPServer
@testable import TandemSharedAPI

/// The default allowances and response charges, which version 0.2.0 did not have.
final class DefaultLimitTests: SecuredTestCase {
    /// Takes a day's default allowance twice, and returns the outcome of the second time.
    private func exceed(_ quota: Quota, as name: String, _ change: (inout TokenClaims) -> Void = { _ in }) throws
        -> String
    {
        let authorizer = try XCTUnwrap(router.authorizer)
        let head = try Request.reading(.get, "/messages", headers: user(name, change), body: [], transport: .tls)
        let caller = try authorizer.authenticate(head)
        let isAccepted = (1...2).map { _ in
            (try? authorizer.take(quota.defaults.subject, of: quota, from: caller)) != nil
        }
        return isAccepted[1] ? "accepted" : "refused"
    }

    private func refusedQuotas() throws -> [Quota] {
        setClock(replica.time.seconds + 1)
        return try Quota.allCases.filter { try exceed($0, as: "eve") { $0.expiresAt = Self.now + 3600 } == "refused" }
    }

    func testDefaultAllowanceRefusesOnlyWhileItsResourceIsScarce() throws {
        XCTAssertEqual(try refusedQuotas(), [])
        setDiskFilling(true)
        XCTAssertEqual(try refusedQuotas(), [.stored])
        replica.update { $0.status.problems[0].isEarlyWarning = true }
        XCTAssertEqual(try refusedQuotas(), [])
        setDiskFilling(false)

        replica.update { $0.status.metrics.appliedKeys = 800_000 }
        XCTAssertEqual(try refusedQuotas(), [])
        replica.update { $0.status.metrics.appliedKeys = 950_000 }
        XCTAssertEqual(try refusedQuotas(), [.keys])
        setClock(replica.time.seconds + 600)
        XCTAssertEqual(try refusedQuotas(), [])

        var settings = ConsumerSettings(recipient: "filler")
        for number in 1...32 { settings.labels["\(number)"] = String(repeating: "x", count: 32 << 10) }
        replica.update { state in
            for number in 1...40 { state.consumers.apply(.create(ExactText("\(number)"), settings)) }
        }
        XCTAssertEqual(try refusedQuotas(), [.schedules, .deletions])
    }

    func testExcessOfAGoodTimeLeavesNoDebt() {
        var allowance = DailyAllowance()
        for _ in 1...5 {
            XCTAssertEqual(allowance.wait(for: 365_000, limit: 86_400, now: 0, isEnforced: { false }), 0)
            allowance.take(365_000)
        }
        XCTAssertEqual(allowance.wait(for: 10, limit: 86_400, now: 0, isEnforced: { true }), 10)
    }

    func testRateClaimLiftsOnlyTheDefaultsOfAnUnconfinedToken() throws {
        configuration.subjectLimits.quotasPerSubject[.deletions] = 1
        setDiskFilling(true)
        XCTAssertEqual(try exceed(.stored, as: "alice") { $0.rate = 10 }, "accepted")
        XCTAssertEqual(try exceed(.deletions, as: "alice") { $0.rate = 10 }, "refused")
        XCTAssertEqual(try exceed(.keys, as: "bob") { ($0.rate, $0.quotas[.keys]) = (10, 1) }, "refused")
        XCTAssertEqual(try exceed(.keys, as: "a/1") { ($0.rate, $0.prefix) = (10, "a/") }, "refused")
    }

    func testDisablingTheRateLiftsTheDefaults() throws {
        configuration.subjectLimits.rate = 0
        setDiskFilling(true)
        XCTAssertEqual(try exceed(.stored, as: "alice"), "accepted")
        XCTAssertEqual(try exceed(.stored, as: "a/1") { $0.prefix = "a/" }, "refused")
    }

    func testResponsesAreChargedOnlyInScarcityOrToAConfinedToken() throws {
        configuration.subjectLimits.rate = 1
        replica.store(to: "a/1", String(repeating: "x", count: 1 << 20))
        func repeated(leasing: Bool, _ subject: String, _ change: (inout TokenClaims) -> Void = { _ in }) throws
            -> String
        {
            let headers = try user("a/1") { claims in
                claims.subject = subject
                change(&claims)
            }
            replica.update { $0.consumers.outcomes = [.leased($0.messages[0])] }
            let first = try leasing ? post("/consumers/a%2F1/lease", headers, "{}") : get("/messages/1", headers)
            XCTAssertEqual(first.outcome, "200")
            return limit(of: try get("/messages/1", headers))
        }
        XCTAssertEqual(try repeated(leasing: false, "reader"), "200")
        XCTAssertEqual(try repeated(leasing: true, "confined") { $0.prefix = "a/" }, "rate")
        setDiskFilling(true)
        XCTAssertEqual(try repeated(leasing: false, "late reader"), "rate")
        XCTAssertEqual(try repeated(leasing: true, "worker"), "200")
        XCTAssertEqual(try repeated(leasing: false, "cron") { ($0.issuer, $0.rate) = ("tandem", 1) }, "200")
    }
}
