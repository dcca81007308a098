import XCTest

@testable import Messaging
@testable import TandemBroker

final class RevocationListTests: XCTestCase {
    private func revocation(_ subject: String?, of issuer: String = "shop", at time: UInt64 = 100) -> Revocation {
        Revocation(issuer: issuer, subject: subject, through: time)
    }

    func testLatestRevocationOfASubjectApplies() {
        var list = RevocationList()
        for time: UInt64 in [90, 100, 95] { list.add(revocation("zo\u{EB}", at: time)) }
        XCTAssertTrue(list.revokes(issuer: "shop", subject: "zo\u{EB}", issuedAt: 100))
        XCTAssertFalse(list.revokes(issuer: "shop", subject: "zo\u{EB}", issuedAt: 101))
        XCTAssertFalse(list.revokes(issuer: "shop", subject: "zoe\u{308}", issuedAt: 100))
        XCTAssertFalse(list.revokes(issuer: "blog", subject: "zo\u{EB}", issuedAt: 100))
        list.add(revocation(nil))
        XCTAssertTrue(list.revokes(issuer: "shop", subject: "anyone", issuedAt: .max))
    }

    func testOnlyRevocationsOfApplicationSubjectsArePruned() {
        var list = RevocationList()
        let permanent = [revocation("ops", of: "tandem"), revocation(nil, of: "blog")]
        for entry in [revocation("bob")] + permanent + [revocation("eve", at: 25 * 3600)] { list.add(entry) }
        XCTAssertEqual(list.entries.count, 4)
        for number in 0..<5000 { list.add(revocation("user\(number)", at: 26 * 3600)) }
        XCTAssertEqual(Set(list.entries.filter { $0.through == 100 }), Set(permanent))
        XCTAssertEqual(list.entries.count, 5003)
        let new = revocation("new", at: 26 * 3600)
        XCTAssertEqual([5001, 5002].map { list.hasCapacity(for: new, limit: $0) }, [false, true])
    }

    func testRevocationLimitAppliesPerIssuerAndIgnoresObsoleteEntries() {
        var list = RevocationList()
        list.add(revocation("bob"))
        XCTAssertFalse(list.hasCapacity(for: revocation("eve"), limit: 1))
        for new in [revocation("bob"), revocation(nil), revocation("eve", of: "blog"), revocation("eve", at: 100_000)] {
            XCTAssertTrue(list.hasCapacity(for: new, limit: 1), "\(new)")
        }
    }

    func testRevocationsSurviveCheckpointsAndSnapshots() throws {
        var broker = Broker()
        for directive in [Directive.revoke(revocation("bob", at: 7200)), .revoke(revocation(nil)), .forget(through: 2)]
        {
            XCTAssertEqual(try Directive(payload: directive.payload), directive)
            XCTAssertThrowsError(try Directive(payload: directive.payload.dropLast()))
            broker.apply(directive, at: broker.appliedIndex + 1)
        }
        XCTAssertEqual(broker.revocations.entries.count, 2)
        XCTAssertEqual(try Broker(checkpoint: broker.encodedAsCheckpoint), broker)
        var restored = try Broker(base: broker.state(at: 1, lastID: nil, stamp: .zero).encodedAsBase)
        restored.apply(.revoke(revocation(nil)), at: 2)
        XCTAssertEqual(restored.revocations, broker.revocations)
    }

    func testARevocationChangesOnlyOneSmallShard() {
        var list = RevocationList()
        for number in 0..<5000 { list.add(revocation("user\(number)")) }
        let before = list.shards
        XCTAssertTrue(before.values.allSatisfy { $0.count < 40 })
        list.add(revocation("bob", at: 1_000_000))
        XCTAssertEqual(list.shards.count { before[$0.key] != $0.value }, 1)
    }
}
