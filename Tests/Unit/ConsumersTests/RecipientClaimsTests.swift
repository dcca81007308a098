import ConsumerTestSupport
import TandemBroker
import TandemCollections
import TandemRaft
import XCTest

@testable import TandemConsumers

/// Compares the pre-checks of `RecipientClaims` with the answers of `MessageClaims`.
final class RecipientClaimsTests: XCTestCase {
    private enum PreCheck: CaseIterable {
        case mayClaim, othersMayAwait, mayReject, mayLimit, handledThrough
    }

    /// Later than the creation of every consumer, so that cleanups cover as much as possible.
    private let stamp = HybridTimestamp(millisecondsSinceEpoch: 1000)
    /// The number of messages that each pre-check has ruled out, and that it has rightly let through.
    private var ruledOut: [PreCheck: Int] = [:]
    private var confirmed: [PreCheck: Int] = [:]

    func testNoPreCheckRulesOutAMessageThatHasAClaim() throws {
        var (withFormers, withPeriods, withRemoved, withOpen) = (0, 0, 0, 0)
        for seed in 1...UInt64(50) {
            let queues = RandomQueues(seed: seed)
            for step in 1...14 {
                try queues.step()
                let state = queues.dispatcher.state
                for recipient in RandomQueues.recipients {
                    let messages = queues.messages.filter { $0.recipient == recipient.text }
                    compare(messages, to: recipient, in: state, "seed \(seed), step \(step)")
                }
                if !state.receivers.formers.isEmpty { withFormers += 1 }
                if !state.table.periods.isEmpty { withPeriods += 1 }
                if !state.removed.isEmpty { withRemoved += 1 }
                if !state.open.isEmpty { withOpen += 1 }
            }
        }
        for check in PreCheck.allCases {
            XCTAssertGreaterThan(ruledOut[check, default: 0], 50, "\(check) is rarely false")
            XCTAssertGreaterThan(confirmed[check, default: 0], 50, "\(check) is rarely true")
        }
        let counts = [withFormers, withPeriods, withRemoved, withOpen]
        XCTAssertTrue(counts.allSatisfy { $0 > 20 }, "a kind of state is rare: \(counts)")
    }

    private func compare(_ messages: [Message], to recipient: ExactText, in state: ConsumerState, _ place: String) {
        let claims = MessageClaims(state)
        let filters = RandomQueues.filters.filter { $0.includes(recipient: recipient.text) }
        let mayClaim = claims.recipients.mayClaim(recipient)
        let othersMayAwait = filters.allSatisfy { claims.recipients.othersMayAwait($0) }
        let mayReject = filters.allSatisfy { claims.recipients.mayReject($0) }
        let mayLimit = claims.recipients.mayLimit(recipient)
        let handledThrough = claims.recipients.handledThrough(of: recipient)
        for message in messages {
            let (id, envelope) = (message.id, message.envelope)
            func expect(_ check: PreCheck, _ isPossible: Bool, if holds: Bool) {
                if !isPossible { ruledOut[check, default: 0] += 1 }
                if isPossible, holds { confirmed[check, default: 0] += 1 }
                if !isPossible, holds { XCTFail("\(place): \(check) rules out message \(id) to \(recipient.text)") }
            }
            let awaiting = claims.awaiting(id, envelope)
            let isKept = !awaiting.isEmpty || claims.keepConsumerReceives(id, envelope)
            let isCleaned =
                claims.removalAge(of: id, envelope, stamp: stamp) != nil
                || claims.isRejected(id, envelope, stamp: stamp)
            expect(.mayClaim, mayClaim, if: isKept || isCleaned)
            expect(.othersMayAwait, othersMayAwait, if: !claims.othersAwaiting(id, envelope).isEmpty)
            expect(.mayReject, mayReject, if: isCleaned && !isKept)
            expect(.mayLimit, mayLimit, if: awaiting.contains { state.sizeLimits(of: $0) != nil })
            // Most messages that it rules out have no `keep` consumer at all, and must not fill the count.
            if isKept { expect(.handledThrough, id > handledThrough, if: !awaiting.isEmpty) }
        }
    }
}

/// A dispatcher that gets random messages, leases and changes of three consumers. It may refuse a change.
private final class RandomQueues {
    static let recipients: [ExactText] = ["a.1", "a.2", "b", "c"]
    /// Each recipient, a list, a prefix and all recipients.
    static let filters: [MessageFilter] = {
        var (list, prefix) = (MessageFilter(), MessageFilter())
        list.recipients = ["a.1", "b"]
        prefix.recipientPrefix = "a."
        return recipients.map { MessageFilter(recipient: $0.text) } + [list, prefix, MessageFilter()]
    }()

    let dispatcher = ConsumerDispatcher(testing: ConsumerState())
    private(set) var messages: [Message] = []
    private var random: SplitMix64
    private var lastCall: UInt64 = 0

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    func step() throws {
        for _ in 1...2 { send() }
        // Two of the names are recipients, so that a consumer can be a mailbox.
        let names: [ExactText] = ["b", "c", "q"]
        let name = pick(names)
        try run(change(of: name, successor: pick(names.filter { $0 != name })))
        let worker = pick(names)
        guard case .leased(let leased)? = try run(.consumer(worker, .lease(max: 2))), !leased.isEmpty else { return }
        if pick([true, false]) { try run(.consumer(worker, .ack(leased.map(\.lease)))) }
    }

    private func pick<Value>(_ values: [Value]) -> Value { values[Int(random.next(below: UInt64(values.count)))] }

    private func send() {
        var draft = Draft(sender: pick(["s", "t"]), recipient: pick(Self.recipients).text, content: "job")
        if random.next(below: 4) == 0 { draft.group = "g" }
        let message = Message(draft, id: UInt64(messages.count + 1), hlc: HybridTimestamp(millisecondsSinceEpoch: 1))
        messages.append(message)
        dispatcher.observe(Command.message(draft, hlc: message.hlc).payload, id: message.id)
    }

    private func randomSettings(for name: ExactText) -> ConsumerSettings {
        var settings = ConsumerSettings()
        settings.filter = pick(Self.filters + [MessageFilter(recipient: name.text)])
        if random.next(below: 3) == 0 { settings.sender = "s" }
        settings.keep = random.next(below: 4) > 0
        guard settings.keep, settings.filter.restrictsRecipients else { return settings }
        if random.next(below: 4) > 0 { settings.removeHandled = .zero }
        if random.next(below: 3) == 0 { settings.maxMessages = 100 }
        return settings
    }

    private func change(of name: ExactText, successor: ExactText) -> ConsumerRequest {
        let settings = randomSettings(for: name)
        let id = random.next(below: UInt64(messages.count))
        guard let current = dispatcher.state[name] else {
            return .consumer(name, .put(settings, start: pick([.after(0), .after(0), .latest])))
        }
        switch random.next(below: 10) {
        case 0: return .consumer(name, .change { _ in .success(settings) })
        case 1: return .setup(SetupTransaction([.refilter(name, settings, unread: Departures())]))
        case 2: return .setup(SetupTransaction([.cutOver(name, settings)]))
        case 3: return .setup(SetupTransaction([.drain(name), .cutOver(successor, current.settings)]))
        case 4: return .setup(SetupTransaction([current.isDraining ? .resume(name) : .drain(name)]))
        case 5: return .consumer(name, .seek(.after(id)))
        case 6: return .consumer(name, .ackThrough(id))
        case 7: return .consumer(name, .retire)
        default: return .consumer(name, .remove)
        }
    }

    /// Nil if the request was refused, or has leased nothing.
    @discardableResult
    private func run(_ request: ConsumerRequest) throws -> ConsumerResult? {
        var log = LogExtent()
        log.lastMessage = UInt64(messages.count)
        let now = Timestamp(millisecondsSinceEpoch: 1)
        dispatcher.setTime(now, trusted: now, isAvailable: true)
        dispatcher.begin(log: log, lastIndex: log.lastMessage)
        lastCall += 1
        _ = dispatcher.decide(request, for: lastCall)
        // A sweep removes the former filters that no message needs.
        if random.next(below: 4) == 0 { dispatcher.sweep() }
        dispatcher.advance()
        while let read = dispatcher.takeRead() {
            dispatcher.complete(read, with: try Candidates(of: read, among: messages) { _ in nil })
            dispatcher.advance()
        }
        return try? dispatcher.takeBatch()?.replies.first { $0.0 == lastCall }?.result.get()
    }
}
