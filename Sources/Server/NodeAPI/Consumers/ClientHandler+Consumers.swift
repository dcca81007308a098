import Consumers
import HTTPAPI
import HTTPServer
import HTTPTransport
import HTTPTypes
import MessageQueries
import Messaging
import Security

/// Creates, inspects and removes consumers.
extension ClientHandler {
    func setConsumer(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let fields = try messages.settingsFields(of: call)
        let (push, patch) = (try pushPatch(in: fields, of: call), try SettingsPatch(fields))
        let start = try fields.initialPosition()
        try begin(call, isRepeatable: true) { step in
            step.update(name, start: start) { current in
                let settings = try patch.applied(to: ConsumerSettings(), push: push, replacing: current)
                try call.checkPreconditions(of: name, from: current, to: settings)
                return settings
            } then: { result, copies in
                step.respond(with: result, copies: copies)
            }
        }
    }

    func changeConsumer(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let fields = try messages.settingsFields(of: call)
        let (push, patch) = (try pushPatch(in: fields, of: call), try SettingsPatch(fields))
        try begin(call, isRepeatable: true) { step in
            step.update(name, start: .after(0)) { current in
                // Another user's consumer is reported like a missing one.
                guard let current, call.caller.mayConsume(current.filter) else {
                    throw Problem(ConsumerError.noSuchConsumer)
                }
                return try patch.applied(to: current, push: push, replacing: current)
            } then: { result, copies in
                step.respond(with: result, copies: copies)
            }
        }
    }

    private func pushPatch(in body: JSONFields, of call: RoutedRequest) throws(Problem) -> PushPatch? {
        guard body.omittingNulls["push"] != nil else { return nil }
        // Check the scope first, because the error for a disallowed URL would reveal the node's configuration.
        try call.caller.require(.admin)
        return try body.object("push", names: PushPatch.names, ignoring: PushPatch.readOnlyNames)
            .map { fields throws(Problem) in try PushPatch(fields, origins: configuration.pushOrigins) }
    }

    func removeConsumer(_ call: RoutedRequest) throws(Problem) { try perform(.remove, for: call) }

    func showConsumer(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try readConsumers(call) { [activity] attempt, snapshot in
            let consumer: Consumer = try call.caller.consumer(name, in: snapshot)
            let show: @Sendable () -> Void = {
                attempt.backlogs(of: [consumer], in: snapshot) { backlogs in
                    let pushes: PushHistory.Latest? = activity.pushes[consumer]
                    attempt.respond { .json(text: .object { $0.add(backlogs[0], pushes: pushes, for: call.caller) }) }
                }
            }
            guard consumer.settings.push != nil else { return show() }
            // Only the primary knows the latest pushes. Forward in every mode, because any node serves this route.
            var forwarded: ConsumerAttempt = attempt
            forwarded.pending.alwaysForwards = true
            forwarded.onPrimary(show)
        }
    }

    func listConsumers(_ call: RoutedRequest) throws(Problem) {
        let prefix: String = try call.caller.prefixForListing(call.query.one("prefix") ?? "")
        let after: String = try call.query.one("after") ?? ""
        let limit = try pageLimit(call)
        try readConsumers(call) { step, snapshot in
            let found = snapshot.consumers(prefix: prefix, after: ExactText(after), limit: limit + 1)
            let visible: [Consumer] = found.prefix(limit).filter { call.caller.mayConsume($0.settings.filter) }
            step.backlogs(of: visible[...], in: snapshot) { page in
                let isCut: Bool = page.count < visible.count
                let last: String = (isCut ? page.last?.consumer : found.prefix(limit).last)?.name.text ?? after
                let response = call.page(after: last, more: isCut || found.count > limit) { json in
                    json.add("consumers", objects: page) { $0.add($1, for: call.caller) }
                }
                step.respond { response }
            }
        }
    }

    func listOpen(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let after = try call.afterNumber()
        let limit = try pageLimit(call)
        let previewBytes = try call.query.previewBytes
        let word = try call.query.one("state")
        let states = OpenMessage.State.allCases
        let state = states.first { $0.name == word }
        if let word, state == nil { throw Query.invalid("state", word, "one of", states.map(\.name)) }
        try readConsumers(call) { [self] step, snapshot in
            _ = try call.caller.consumer(name, in: snapshot)
            let open = snapshot.open(name, state: state, after: after, limit: limit + 1)
            step.reserve(MessageQuery.usualBytesMax, in: configuration.server.memory, for: .responses) { reservation in
                step.messages(open.prefix(limit).map(\.id)) { messages in
                    let page = zip(open, messages).compactMap { entry, message in message.map { (entry, $0) } }
                    let last = open.prefix(messages.count).last?.id ?? after
                    let response = call.page(after: "\(last)", more: open.count > messages.count) { json in
                        json.add("open", objects: page) { $0.add($1.0, message: $1.1, previewBytes: previewBytes) }
                    }
                    step.respond { response.holding(reservation) }
                }
            }
        }
    }

    func readConsumers(
        _ call: RoutedRequest,
        _ body: @escaping @Sendable (ConsumerAttempt, ConsumerSnapshot) throws -> Void
    ) throws(Problem) {
        try MediaType.requireAcceptsJSON(call.exchange.request)
        try begin(call) { step in step.read { try body(step, $0) } }
    }

    func pageLimit(_ call: RoutedRequest) throws(Problem) -> Int { try messages.pageLimit(call) }
}

extension SettingsPatch {
    /// - Parameter current: the consumer's settings until now.
    fileprivate func applied(to base: ConsumerSettings, push: PushPatch?, replacing current: ConsumerSettings?)
        throws(Problem) -> ConsumerSettings
    {
        var settings = base
        if let push { settings.setPush(try push.applied(to: base.push, keepingCredentialsOf: current?.push)) }
        return applied(to: settings)
    }
}
