import TandemBroker
import XCTest

@testable import TandemReplica
@testable import TandemRetention

final class FateTests: XCTestCase {
    private struct Case {
        var rule: RetentionRule?
        var cleanup: Duration?
        /// The message's age in milliseconds; nil if the clock is not trusted.
        var age: UInt64? = 0
        var isDisplaced = false
        var mustYield = false
        /// The other categories are kept.
        let fates: [RetentionCategory: Fate]
    }

    private func rule(
        age: UInt64? = nil,
        count: UInt64? = nil,
        _ whenFull: RetentionRule.WhenFull? = nil,
        untilHandled: Bool = false,
        isPaused: Bool = false
    ) -> RetentionRule {
        var rule = RetentionRule(name: "r", recipient: "r", isPrefix: false)
        rule.limits = RetentionPolicy(maxAge: age, maxMessages: count)
        rule.whenFull = whenFull
        rule.untilHandled = untilHandled
        rule.isPaused = isPaused
        return rule
    }

    func testFateOfEveryStanding() {
        let beyond = Fate.beyondLimit(rule: "r")
        let unprotected: [RetentionCategory: Fate] = [.handled: beyond, .unclaimed: beyond]
        let released: [RetentionCategory: Fate] = [.handled: .finished, .held: .abandoned]
        let cases = [
            Case(age: 1 << 40, fates: [:]),
            Case(
                isDisplaced: true,
                fates: [.unhandled: .beyondPolicy, .handled: .beyondPolicy, .unclaimed: .beyondPolicy]
            ),
            Case(cleanup: .seconds(1), age: 999, isDisplaced: true, mustYield: true, fates: [:]),
            Case(cleanup: .seconds(1), age: 1000, fates: [.handled: .finished]),
            Case(cleanup: .seconds(1), age: nil, fates: [:]),
            Case(cleanup: .zero, age: nil, fates: [.handled: .finished]),
            Case(cleanup: .zero, mustYield: true, fates: released),
            Case(rule: rule(), age: 1 << 40, isDisplaced: true, fates: [:]),
            Case(rule: rule(age: 1000), age: 1000, fates: [:]),
            Case(rule: rule(age: 1000), age: 1001, fates: unprotected),
            Case(rule: rule(age: 1000), age: nil, fates: [:]),
            Case(rule: rule(age: 1000, count: 3, .drop), age: 1001, fates: unprotected),
            Case(rule: rule(age: 1000, count: 3, .refuse), age: 1001, fates: unprotected),
            Case(rule: rule(count: 3), fates: [:]),
            Case(rule: rule(count: 3), isDisplaced: true, fates: unprotected),
            Case(
                rule: rule(count: 3, .drop),
                isDisplaced: true,
                fates: [.unhandled: beyond, .handled: beyond, .unclaimed: beyond]
            ),
            Case(rule: rule(count: 3, .refuse), isDisplaced: true, fates: [:]),
            Case(rule: rule(untilHandled: true), fates: [.handled: .finished]),
            Case(
                rule: rule(age: 1, untilHandled: true),
                age: 2,
                fates: [.handled: .finished, .held: .abandoned, .unclaimed: beyond]
            ),
            Case(
                rule: rule(count: 3, .refuse, untilHandled: true),
                isDisplaced: true,
                fates: [.handled: .finished, .held: .abandoned, .rejected: beyond]
            ),
            Case(
                rule: rule(age: 1, count: 3, .drop, untilHandled: true, isPaused: true),
                age: 2,
                isDisplaced: true,
                fates: [:]
            ),
        ]
        for (number, each) in cases.enumerated() {
            var terms = RemovalTerms(
                sent: Timestamp(millisecondsSinceEpoch: 5),
                rule: each.rule,
                cleanupAge: each.cleanup
            )
            var categories: [RetentionCategory] = [.unhandled, .handled, .unclaimed]
            if terms.releaseAge != nil { categories.append(.held) }
            if each.rule?.isQueueQuota == true { categories.append(.rejected) }
            for category in categories {
                terms.category = category
                let now = each.age.map { Timestamp(millisecondsSinceEpoch: 5 + $0) }
                let fate = terms.fate(at: now, isDisplaced: each.isDisplaced, mustYield: each.mustYield)
                XCTAssertEqual(fate, each.fates[category] ?? .kept, "case \(number), \(category)")
            }
        }
    }
}
