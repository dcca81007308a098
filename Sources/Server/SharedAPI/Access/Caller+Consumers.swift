package import TandemBroker
package import TandemConsumers
package import TandemSecurity

/// The scopes for consumers.
extension Caller {
    /// Whether the caller may use a consumer with this filter. Its scopes must cover all of the filter's recipients.
    package func mayConsume(_ filter: MessageFilter) -> Bool { missingScope(toReceive: filter) == nil }

    /// Requires the scopes for every filter that the consumer has had since this id.
    package func requireEarlierFilters(of consumer: Consumer, after id: UInt64) throws(Problem) {
        guard consumer.filter.segments(after: id).contains(where: { !mayView($0.filter) }) else { return }
        throw Problem(.scopeMissing, "The token must also cover the recipients that the consumer had before.")
    }

    /// Refuses a read of a consumer that has outgrown the token, so that the client renews the token. A consumer that
    /// has nothing in common with the read is another user's, and stays secret.
    ///
    /// - Parameter link: the link's own filter; nil for a read with `consumer`.
    package func requireUnrelated(_ hidden: Consumer, toLink link: MessageFilter?) throws(Problem) {
        let filter = hidden.settings.filter
        let readable: [ExactText]
        if let link {
            readable = mayView(link) ? link.recipientsOrPrefix : []
        } else {
            readable = ([hidden.name] + filter.recipientsOrPrefix).filter { has(.read($0)) }
        }
        let isRelated = readable.contains { $0 == hidden.name || filter.addresses($0.text) }
        guard isRelated, mayUse(name: hidden.name) else { return }
        throw Problem(.scopeMissing, "The consumer's filter has changed. The token must cover all of its recipients.")
    }

    /// Whether the caller may see a consumer with this filter, and its jobs.
    package func mayView(_ filter: MessageFilter) -> Bool { missingScope(toReceive: filter, onlyReads: true) == nil }

    /// Whether the caller may see this consumer, through the scopes for its recipients or as its worker.
    package func mayView(_ name: ExactText, with filter: MessageFilter) -> Bool {
        mayUse(name: name) && (mayView(filter) || isWorker(of: name, with: filter))
    }

    /// Whether the caller has the consumer's `work` scope. That never lets a confined caller read outside its prefix.
    package func isWorker(of name: ExactText, with filter: MessageFilter) -> Bool {
        has(.work(name)) && isInsidePrefix(filter)
    }

    func isInsidePrefix(_ filter: MessageFilter) -> Bool {
        guard let prefix else { return true }
        let names = filter.recipientsOrPrefix
        return !names.isEmpty && names.allSatisfy { $0.hasPrefix(prefix) }
    }

    /// Like `mayConsume`. A consumer that the caller can't even see is reported as missing.
    ///
    /// - Parameter least: see `Problem.scopeMissing`.
    package func requireConsume(_ name: ExactText, with filter: MessageFilter, least: Scope? = nil) throws(Problem) {
        guard let scope = missingScope(toReceive: filter) else { return }
        if isWorker(of: name, with: filter) {
            throw .scopeMissing(scope, hint: " A work scope permits only leasing jobs and settling their leases.")
        }
        throw mayView(filter) ? lack(of: scope, least: least) : Problem(ConsumerError.noSuchConsumer)
    }

    /// Like `requireConsume`, for a request that only leases jobs or settles their leases.
    package func requireWork(on name: ExactText, with filter: MessageFilter) throws(Problem) {
        if !isWorker(of: name, with: filter) { try requireConsume(name, with: filter, least: .work(name)) }
    }

    /// Selects the consumers that the caller may use; nil for all consumers. The replica applies it when it decides a
    /// request, because the settings may have changed since the request was authorized.
    package var usableConsumers: (@Sendable (ConsumerSettings) -> Bool)? {
        if has(.admin), has(.receive(nil)) { return nil }
        return { mayConsume($0.filter) && ($0.push == nil || has(.admin)) }
    }

    /// Replaces `usableConsumers` for a request that the consumer's `work` scope permits.
    package func workableConsumers(named name: ExactText) -> @Sendable (ConsumerSettings) -> Bool {
        { $0.push == nil && isWorker(of: name, with: $0.filter) }
    }

    /// Selects the filters whose messages the caller may receive; nil for all filters.
    package var visibleFilters: (@Sendable (MessageFilter) -> Bool)? {
        if has(.receive(nil)) { return nil }
        return { mayConsume($0) }
    }

    package func maySend(from sender: String, to recipient: ExactText) -> Bool {
        denial(of: Draft(sender: sender, recipient: recipient.text, content: "")) == nil
    }

    package func mayDelete(from sender: String, to recipient: ExactText) -> Bool {
        denial(of: Draft(sender: sender, recipient: recipient.text, content: ""), to: .delete) == nil
    }

    /// Looks up a consumer in order to use or change it.
    package func consumer(_ name: ExactText, in snapshot: ConsumerSnapshot) throws(Problem) -> Consumer {
        let consumer = try viewedConsumer(name, in: snapshot)
        try requireConsume(name, with: consumer.settings.filter)
        return consumer
    }

    /// Looks up a consumer in order to show it. Another user's consumer is reported as missing.
    package func viewedConsumer(_ name: ExactText, in snapshot: ConsumerSnapshot) throws(Problem) -> Consumer {
        guard let consumer = snapshot[name], mayView(name, with: consumer.settings.filter) else {
            throw Problem(ConsumerError.noSuchConsumer)
        }
        // A work scope does not apply to a push consumer.
        if consumer.settings.push != nil, !mayView(consumer.settings.filter) { try require(.admin) }
        return consumer
    }

    /// The prefix of the consumers to list. A confined caller's list is narrowed to its own prefix.
    package func prefixForListing(_ wanted: String) throws(Problem) -> String {
        let listed = prefix.flatMap { $0.hasPrefix(ExactText(wanted)) ? $0 : nil } ?? ExactText(wanted)
        let scope: Scope = listed.text.isEmpty ? .receive(nil) : .receivePrefix(listed)
        guard has(scope.readOnly) else { throw lack(of: scope, least: scope.readOnly) }
        return listed.text
    }

    /// Checks the scopes for an operation. Using a push consumer needs `admin`, because that could suppress or replay
    /// its webhooks. Removing a consumer needs the same scopes as turning off its settings.
    package func require(_ operation: ConsumerOperation, on settings: ConsumerSettings) throws(Problem) {
        if settings.push != nil { try require(.admin) }
        switch operation {
        case .remove, .retire: guard settings.keep || settings.deadTo != nil else { return }
        default: return
        }
        guard hasWithinPrefix(.receive(nil)) else { throw .scopeMissing(.receive(nil)) }
    }

    /// Checks the scopes for a settings change. Turning a privileged setting off needs the same scope as turning it on.
    /// A new filter applies the settings to other messages, so it needs their scopes again.
    package func requireChange(of name: ExactText, from old: ConsumerSettings?, to new: ConsumerSettings)
        throws(Problem)
    {
        if let scope = missingScope(toReceive: new.filter) { try require(scope) }
        try requireInsidePrefix(name)
        let mayCreate = name == new.recipient || has(.receivePrefix(name))
        let keepsRecipients = old?.filter.recipientsOnly == new.filter.recipientsOnly
        guard old.map({ mayConsume($0.filter) }) ?? true, mayCreate || keepsRecipients else {
            let hint =
                " With receive:NAME, it can create only the consumer NAME, and with a prefix only inside it."
            throw .scopeMissing(.receive(nil), least: mayCreate ? nil : .receivePrefix(name), hint: hint)
        }
        let hasNewFilter = old?.filter != new.filter
        if let time = new.removeHandled, hasNewFilter || (old?.removeHandled.map { time < $0 } ?? true) {
            try requireControl(of: new.filter, because: "removeHandled deletes their messages")
        }
        if new.sizeLimits != (old?.sizeLimits ?? RetentionPolicy()) || (new.sizeLimits.limitsSize && hasNewFilter) {
            try requireControl(of: new.filter, because: "maxMessages and maxBytes refuse their senders")
        }
        if new.keep != (old?.keep ?? false) || (new.keep && hasNewFilter), !hasWithinPrefix(.receive(nil)) {
            let detail =
                "Only a service that receives for all names can change keep, or the filter of a consumer with keep. "
                + "For a user's mailbox, omit keep."
            throw Problem(.scopeMissing, detail, .init(scope: Scope.receive(nil).description))
        }
        if new.push != nil || old?.push != nil { try require(.admin) }
        if new.deadTo != old?.deadTo || (new.deadTo != nil && hasNewFilter) { try requireRedirect(to: new.deadTo) }
    }

    /// Checks the scopes for a setting that affects the messages of any sender to the filter's recipients.
    private func requireControl(of filter: MessageFilter, because reason: String) throws(Problem) {
        let hint = " It must cover the recipients, because \(reason)."
        guard hasWithinPrefix(.receive(nil)) else { throw .scopeMissing(.receive(nil), hint: hint) }
        let names = filter.recipientNames
        let coversRecipients =
            names.isEmpty
            ? token?.claims.limitsRecipients != true : names.allSatisfy { maySend(from: prefix?.text ?? "", to: $0) }
        guard hasWithinPrefix(.send(nil)), coversRecipients else { throw .scopeMissing(.send(nil), hint: hint) }
    }

    /// Dead letters keep their original senders, so the caller must be allowed to send as any sender.
    package func requireRedirect(to recipient: ExactText?) throws(Problem) {
        guard hasWithinPrefix(.send(nil)), recipient.map({ maySend(from: prefix?.text ?? "", to: $0) }) != false else {
            throw .scopeMissing(.send(nil), hint: " It must cover the recipient of dead letters.")
        }
    }
}

extension ConsumerOperation {
    /// Whether a `work` scope permits it. An ack with `through` needs no lease, and so could purge the consumer.
    package var isWork: Bool {
        switch self {
        case .lease, .ack, .nack, .release, .extend: true
        case .scheduling(_, let ack): ack.isWork
        default: false
        }
    }
}

extension MessageFilter {
    fileprivate var recipientsOrPrefix: [ExactText] { recipientPrefix.map { [$0] } ?? recipientNames }
}
