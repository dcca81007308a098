import TandemBroker
import TandemCoding
package import TandemConsumers

/// The body of `PUT` or `PATCH /consumers/{name}`, as a JSON merge patch (RFC 7396). `PUT` applies it to the defaults.
///
/// It can remove `push`, but a node sets it separately.
package struct SettingsPatch: Sendable {
    private typealias Edit = @Sendable (inout ConsumerSettings) -> Void

    package static let fieldNames = ConsumerSettings.table.map(\.name) + ["after"]
    /// The other fields of `GET /consumers/{name}`. They are ignored, so that a client can send the response back.
    package static let readOnlyNames = ["name", "pushCredentials", "draining"] + stateNames
    fileprivate static let stateNames = [
        "unread", "unreadIsLowerBound", "backlog", "backlogAgeSeconds", "leased", "waiting", "dead", "gap",
        "totals", "attention",
    ]

    package static let example = #"{"recipient":"jobs"}"#
    package static let patchExample = #"{"paused":true}"#

    package static let recipientNames = ["recipient", "recipients", "recipientPrefix"]
    package static let filterNames = recipientNames + ["sender", "match"]

    private let edits: [Edit]
    /// Whether it has a setting of the filter.
    package let setsFilter: Bool

    package init(_ body: JSONFields) throws(Problem) {
        var edits: [Edit] = []
        // One way to name the recipients replaces the others.
        if Self.recipientNames.contains(where: { body[$0] != nil }) {
            edits.append { settings in
                settings.filter.recipient = nil
                settings.filter.recipients = []
                settings.filter.recipientPrefix = nil
            }
        }
        for setting in ConsumerSettings.table where body.mentions(setting.name) {
            edits.append(try Self.edit(of: setting, in: body))
        }
        // An explicit `"keep":false` stays, so that validation rejects it.
        let impliesKeep = ["removeHandled", "maxMessages", "maxBytes"].contains { body[$0] != nil }
        if impliesKeep, body["keep"] == nil { edits.append { $0.keep = true } }
        // Apply `maxLeased` last, because its default depends on `push`.
        if body.mentions("maxLeased") {
            let number = body["maxLeased"]?.wholeNumber.map { Int($0) }
            edits.append { $0.maxLeased = number ?? $0.defaultMaxLeased }
        }
        self.edits = edits
        setsFilter = Self.filterNames.contains(where: body.mentions)
    }

    package func applied(to base: ConsumerSettings) -> ConsumerSettings {
        var settings = base
        for edit in edits { edit(&settings) }
        return settings
    }

    /// A setting that is null returns to its default.
    private static func edit(of setting: ConsumerSetting, in fields: JSONFields) throws(Problem) -> Edit {
        func set<Value: Sendable>(_ property: ConsumerSetting.Property<Value>, to value: Value?) -> Edit {
            let valueOrDefault = value ?? ConsumerSettings()[keyPath: property]
            return { $0[keyPath: property] = valueOrDefault }
        }
        let name = setting.name
        switch setting.kind {
        case .name(let property): return set(property, to: try fields.party(name))
        case .names(let property):
            let names = try fields.names(name, of: "recipients")
            return set(property, to: names)
        case .match: return try matchEdit(fields.object(name))
        case .optionalNumber(let property, let range):
            let number = try fields.number(name, in: range)
            return { $0[keyPath: property] = number }
        case .size(let property, let range):
            let bytes = try fields.bytes(name, atLeast: UInt64(range.lowerBound)).map { Int($0) }
            return { $0[keyPath: property] = bytes }
        case .flag(let property, _): return set(property, to: try fields.flag(name))
        case .number(let property, let range): return set(property, to: try fields.number(name, in: range))
        case .duration(let property, let range): return set(property, to: try fields.duration(name, in: range))
        case .optionalDuration(let property, let range):
            let duration = try fields.duration(name, in: range)
            return { $0[keyPath: property] = duration }
        case .durations(let property, let range, let count):
            return set(property, to: try fields.durations(name, in: range, count: count))
        case .rate(let property):
            let rate = try fields.value(name, LeaseRate.syntax) { $0.text.flatMap(LeaseRate.init) }
            return { $0[keyPath: property] = rate }
        case .labels: return try labelsEdit(fields.object(name, limit: ConsumerLimits.labelsMax))
        case .push:
            let isRemoved = fields[name] == nil
            return { if isRemoved { $0.setPush(nil) } }
        }
    }

    private static func labelsEdit(_ fields: JSONFields?) throws(Problem) -> Edit {
        guard let fields else { return { $0.labels = [:] } }
        let labels = try fields.names.map { name throws(Problem) in (name: name, value: try fields.string(name)) }
        return { settings in
            for label in labels { settings.labels[label.name] = label.value }
        }
    }

    private static func matchEdit(_ fields: JSONFields?) throws(Problem) -> Edit {
        var match: [ExactText: [ExactText]] = [:]
        for name in fields?.names ?? [] {
            // Omitting the entry would silently widen the filter.
            guard let value = fields?[name] else { throw .invalidField(name, "must be a string or an array, in match") }
            let single = value.text.map { [ExactText($0)] }
            match[ExactText(name)] = single == nil ? try fields?.names(name, of: "strings, in match") : single
        }
        return { [match] in $0.filter.match = match }
    }
}

extension ConsumerSettings {
    fileprivate var defaultMaxLeased: Int { push == nil ? ConsumerSettings().maxLeased : Self.defaultPushMaxLeased }

    /// Sets the webhook. Unless `maxLeased` was customized, it switches to the default for workers or for webhooks.
    package mutating func setPush(_ target: Push?) {
        let hasDefaultLimit = maxLeased == defaultMaxLeased
        push = target
        if hasDefaultLimit { maxLeased = defaultMaxLeased }
    }
}

extension JSONFields {
    /// Sorted and without duplicates, so that a filter equals itself in any order.
    fileprivate func names(_ name: String, of expected: String) throws(Problem) -> [ExactText]? {
        let names = try list(name, count: 1...MessageFilter.valuesMax, of: expected) {
            $0.text.map { ExactText($0) }
        }
        return names.map { Set($0).sorted() }
    }

    /// Only the `PUT` that creates a consumer can choose its position.
    package func refusePosition() throws(Problem) {
        guard self["after"] != nil else { return }
        throw .invalidField("after", "is not a setting; move the position with POST /consumers/NAME/seek")
    }

    /// Generated clients send null for each field that their caller has not set, which a `PATCH` would reset. A
    /// consumer has only one of the recipient fields, so no other client needs a null for two of them.
    package func refuseNullsForUnsetFields() throws(Problem) {
        let nulls = SettingsPatch.recipientNames.filter { mentions($0) && self[$0] == nil }
        guard nulls.count > 1 else { return }
        let cause = "is null together with \(nulls[1]), and each null resets a setting"
        throw .invalidField(nulls[0], "\(cause); omit the fields that should stay, and the unused recipient fields")
    }

    package func bytes(_ name: String, atLeast least: UInt64) throws(Problem) -> UInt64? {
        try value(name, "a number of bytes, or a size such as \"64MiB\" or \"1GiB\", of at least \(least) bytes") {
            value in
            let size = value.text.flatMap { Int(shortSize: $0) }.map { UInt64($0) } ?? value.wholeNumber
            return size.flatMap { (least...UInt64(Int.max)).contains($0) ? $0 : nil }
        }
    }

    package func position(_ name: String) throws(Problem) -> ConsumerOperation.Position? {
        try value(name, "a message id or \"latest\"") {
            $0.text == "latest" ? .latest : $0.messageID.map { .after($0) }
        }
    }

    package static let seekNames = ["after", "skip"]

    package func seek() throws(Problem) -> (position: ConsumerOperation.Position, skip: Bool?) {
        guard let position = try position("after") else {
            throw .invalidField("after", "is missing; it must be a message id or \"latest\"")
        }
        return (position, self["skip"] == nil ? nil : try flag("skip"))
    }

    /// Where a new consumer starts. In a copied response of `GET`, an id is the progress of another consumer, perhaps
    /// in another cluster, and would skip messages.
    package func initialPosition() throws(Problem) -> ConsumerOperation.Position {
        guard let start = try position("after") else { return .after(0) }
        if case .after = start, SettingsPatch.stateNames.contains(where: { self[$0] != nil }) { return .after(0) }
        return start
    }

    func leaseDuration(_ name: String) throws(Problem) -> Duration? {
        try duration(name, in: .zero...ConsumerLimits.leaseMax)
    }

    static let leaseRequestNames = ["max", "for"]

    func leaseRequest() throws(Problem) -> (count: Int, duration: Duration?) {
        (try number("max", in: 1...ConsumerLimits.batchMax) ?? 1, try leaseDuration("for"))
    }

    func leases() throws(Problem) -> [Lease] {
        let expected = "lease values from deliveries"
        let leases = try list("leases", count: 1...ConsumerLimits.batchMax, of: expected) {
            $0.text.flatMap(Lease.init)
        }
        guard let leases else { throw .invalidField("leases", "is missing; it must be an array of \(expected)") }
        return leases
    }
}
