import TandemBroker
import TandemCoding
import TandemCollections

// The encodings that records and the state share. Numbers are little-endian. Times and durations are milliseconds in
// 6 bytes. A text has a length of 2 bytes, and a list has a count of 4 bytes.

/// Settings are a series of tagged values, in the order of their tags.
extension ConsumerSetting {
    fileprivate static let endTag: UInt8 = 0
    /// This tag is stored instead of the recipient if the recipient equals the consumer's name, as for a mailbox.
    fileprivate static let recipientIsNameTag: UInt8 = 1
    /// Follows the value of `push`, if that has options. Written since the fourth format.
    fileprivate static let pushOptionsTag: UInt8 = 20
    /// Precedes the settings if `Consumer.start` is not 0. Written since the fifth format.
    fileprivate static let startTag: UInt8 = 21
    fileprivate static let inTagOrder = ConsumerSettings.table.sorted { $0.tag < $1.tag }
    fileprivate static let kindByTag: [Kind?] = (0...UInt8.max).map { tag in inTagOrder.first { $0.tag == tag }?.kind }
    fileprivate static let recipientTag = storedTag(of: "recipient")
    fileprivate static let recipientPrefixTag = storedTag(of: "recipientPrefix")
    fileprivate static let ofFilter = inTagOrder.filter {
        ["recipient", "recipients", "recipientPrefix", "sender", "match"].contains($0.name)
    }

    private static func storedTag(of name: String) -> UInt8 {
        guard let setting = inTagOrder.first(where: { $0.name == name }) else { preconditionFailure("no \(name)") }
        return setting.tag
    }
}

/// The bits of a consumer's flags. Before the fifth format, only `gapBit` is set.
extension Consumer {
    static let gapBit: UInt8 = 1
    fileprivate static let startsAtZeroBit: UInt8 = 2
    fileprivate static let hasWorkersBit: UInt8 = 4

    fileprivate var flags: UInt8 {
        (gap ? Self.gapBit : 0) | (start == 0 ? Self.startsAtZeroBit : 0) | (hasWorkers ? Self.hasWorkersBit : 0)
    }
}

extension Duration {
    var wholeMilliseconds: UInt64 {
        UInt64(components.seconds) * 1000 + UInt64(components.attoseconds / 1_000_000_000_000_000)
    }
}

extension OpenMessage {
    /// Set in the state's byte if a lane follows the reason. Written since the fourth format.
    fileprivate static let hasLaneBit: UInt8 = 0x80
    /// The same if the start and the worker follow. Written since the sixth format.
    fileprivate static let hasStartBit: UInt8 = 0x40
    /// The bits of `LeaseExpiry`. Written since the seventh format.
    fileprivate static let expiryBits: UInt8 = 0x30
    fileprivate static let flagBits = hasLaneBit | hasStartBit | expiryBits

    var encodedSize: Int {
        let startBytes = storedStart == nil ? 0 : 7 + (worker?.utf8.count ?? 0)
        return 41 + (reason?.utf8.count ?? 0) + (lane.isPlain ? 0 : lane.encodedSize) + startBytes
    }
}

extension MessageFilter {
    /// The number of bytes that `append(filter:through:)` writes. Inlining it saves a copy of the filter.
    @inline(__always) var encodedSize: Int {
        func size(ofTagged name: ExactText?) -> Int { name.map { 3 + $0.text.utf8.count } ?? 0 }
        func size(ofList names: [ExactText]) -> Int { names.reduce(4) { $0 + 2 + $1.text.utf8.count } }
        var total = 20 + size(ofTagged: recipient) + size(ofTagged: recipientPrefix) + size(ofTagged: sender)
        if !recipients.isEmpty { total += 1 + size(ofList: recipients) }
        guard !match.isEmpty else { return total }
        for (name, values) in match { total += size(ofTagged: name) + size(ofList: values) }
        return total
    }
}

extension [UInt8] {
    mutating func append(name: ExactText) { append(name.text, lengthBytes: 2) }
    mutating func append(time: Timestamp?) { append(littleEndian: time?.millisecondsSinceEpoch ?? 0, bytes: 6) }
    mutating func append(duration: Duration) { append(littleEndian: duration.wholeMilliseconds, bytes: 6) }
    mutating func append(flag: Bool) { append(flag ? 1 : 0) }

    mutating func append<Item>(list: some Sequence<Item>, _ appendItem: (inout Self, Item) -> Void) {
        let start = count
        var items: UInt32 = 0
        append(littleEndian: items)
        for item in list {
            appendItem(&self, item)
            items += 1
        }
        Swift.withUnsafeBytes(of: items.littleEndian) { replaceSubrange(start..<start + 4, with: $0) }
    }

    mutating func append<Value>(byName map: SortedMap<ExactText, Value>, _ appendValue: (inout Self, Value) -> Void) {
        append(list: map) { bytes, entry in
            bytes.append(name: entry.key)
            appendValue(&bytes, entry.value)
        }
    }

    mutating func append(ids: some Sequence<UInt64>) { append(list: ids) { $0.append(littleEndian: $1) } }

    mutating func append(open message: OpenMessage) {
        let hasLane = !message.lane.isPlain
        let startBit = message.storedStart == nil ? 0 : OpenMessage.hasStartBit
        let expiryBits = message.storedExpiry?.rawValue ?? 0
        append(littleEndian: message.id)
        append(message.state.rawValue | (hasLane ? OpenMessage.hasLaneBit : 0) | startBit | expiryBits)
        append(littleEndian: UInt32(clamping: message.attempt))
        append(littleEndian: message.stamp.rawValue)
        append(time: message.since)
        append(time: message.until)
        append(time: message.expires)
        append(message.reason ?? "", lengthBytes: 2)
        if hasLane { append(lane: message.lane) }
        guard let start = message.storedStart else { return }
        append(time: start)
        append(message.worker ?? "", lengthBytes: 1)
    }

    mutating func append(schedule: Schedule) {
        append(time: schedule.due)
        append(littleEndian: UInt32(schedule.payload.count))
        self += schedule.payload
    }

    mutating func append(consumer: Consumer) {
        append(name: consumer.name)
        append(littleEndian: consumer.after)
        append(consumer.flags)
        append(littleEndian: consumer.created.rawValue)
        if let start = consumer.start, start > 0 {
            append(ConsumerSetting.startTag)
            append(littleEndian: start)
        }
        var settings = consumer.settings
        if settings.recipient == consumer.name {
            append(ConsumerSetting.recipientIsNameTag)
            settings.recipient = nil
        }
        if settings != .omitted {
            for setting in ConsumerSetting.inTagOrder { append(setting, of: settings) }
        }
        append(ConsumerSetting.endTag)
    }

    /// Writes what `append(consumer:)` does for a nameless consumer with this filter and position. The periods of one
    /// queue can have a thousand filters, so it avoids the key paths of the settings as far as it can.
    mutating func append(filter: MessageFilter, through: UInt64) {
        append(name: "")
        append(littleEndian: through)
        append(flag: false)
        append(littleEndian: HybridTimestamp.zero.rawValue)
        if filter.sender != nil || !filter.recipients.isEmpty || !filter.match.isEmpty {
            var settings = ConsumerSettings.omitted
            settings.filter = filter
            for setting in ConsumerSetting.ofFilter { append(setting, of: settings) }
        } else {
            append(filter.recipient, tag: ConsumerSetting.recipientTag)
            append(filter.recipientPrefix, tag: ConsumerSetting.recipientPrefixTag)
        }
        append(ConsumerSetting.endTag)
    }

    private mutating func append(_ name: ExactText?, tag: UInt8) {
        guard let name else { return }
        append(tag)
        append(name: name)
    }

    private mutating func append(_ setting: ConsumerSetting, of settings: ConsumerSettings) {
        func field<Value: Equatable>(_ property: KeyPath<ConsumerSettings, Value>) -> Value? {
            let value = settings[keyPath: property]
            guard value != ConsumerSettings.omitted[keyPath: property] else { return nil }
            append(setting.tag)
            return value
        }
        switch setting.kind {
        case .name(let property):
            if case let name?? = field(property) { append(name: name) }
        case .names(let property):
            if let names = field(property) { append(list: names) { $0.append(name: $1) } }
        case .match:
            for (name, values) in settings.filter.sortedMatch {
                append(setting.tag)
                append(name: name)
                append(list: values) { $0.append(name: $1) }
            }
        case .optionalNumber(let property, _):
            if case let number?? = field(property) { append(littleEndian: UInt32(number)) }
        case .size(let property, _):
            if case let bytes?? = field(property) { append(littleEndian: UInt64(bytes)) }
        case .flag(let property, _):
            if settings[keyPath: property] { append(setting.tag) }
        case .number(let property, _):
            if let number = field(property) { append(littleEndian: UInt32(number)) }
        case .duration(let property, _):
            if let duration = field(property) { append(duration: duration) }
        case .optionalDuration(let property, _):
            if case let duration?? = field(property) { append(duration: duration) }
        case .durations(let property, _, _):
            if let durations = field(property) { append(list: durations) { $0.append(duration: $1) } }
        case .rate(let property):
            guard case let rate?? = field(property) else { return }
            append(littleEndian: UInt32(rate.count))
            append(duration: rate.period)
        case .push:
            guard let push = settings.push else { return }
            append(setting.tag)
            append(push.url, lengthBytes: 2)
            append(list: push.secrets) { $0.append($1, lengthBytes: 2) }
            if push.hasOptions { append(optionsOf: push) }
        case .labels:
            for (key, value) in settings.labels.sorted(by: { ExactText($0.key) < ExactText($1.key) }) {
                append(setting.tag)
                append(key, lengthBytes: 2)
                append(value, lengthBytes: 2)
            }
        }
    }

    private mutating func append(optionsOf push: ConsumerSettings.Push) {
        append(ConsumerSetting.pushOptionsTag)
        append(flag: push.sendsContent)
        append(littleEndian: UInt32(push.rate ?? 0))
        append(list: push.headers.sorted { ExactText($0.key) < ExactText($1.key) }) {
            $0.append($1.key, lengthBytes: 2)
            $0.append($1.value, lengthBytes: 2)
        }
    }
}

extension ByteReader {
    mutating func name() throws(ByteCodingError) -> ExactText { ExactText(try text(lengthBytes: 2)) }
    mutating func id() throws(ByteCodingError) -> UInt64 { try number(bytes: 8) }
    mutating func flag() throws(ByteCodingError) -> Bool { try number(bytes: 1) != 0 }
    mutating func stamp() throws(ByteCodingError) -> HybridTimestamp { HybridTimestamp(rawValue: try id()) }

    /// Reads the count of a list.
    mutating func items() throws(ByteCodingError) -> Range<UInt64> { 0..<(try number(bytes: 4)) }

    private mutating func duration() throws(ByteCodingError) -> Duration { .milliseconds(try number(bytes: 6)) }

    mutating func time() throws(ByteCodingError) -> Timestamp {
        min(Timestamp(millisecondsSinceEpoch: try number(bytes: 6)), .latest)
    }

    mutating func tag<Tag: RawRepresentable<UInt8>>(_: Tag.Type) throws(ByteCodingError) -> Tag {
        try Self.tag(UInt8(try number(bytes: 1)))
    }

    private static func tag<Tag: RawRepresentable<UInt8>>(_ value: UInt8) throws(ByteCodingError) -> Tag {
        if let tag = Tag(rawValue: value) { return tag }
        throw ByteCodingError("\(Tag.self) \(value) in consumer data requires a newer release")
    }

    mutating func ids() throws(ByteCodingError) -> [UInt64] {
        var ids: [UInt64] = []
        for _ in try items() { ids.append(try id()) }
        return ids
    }

    mutating func names() throws(ByteCodingError) -> [ExactText] {
        var names: [ExactText] = []
        for _ in try items() { names.append(try name()) }
        return names
    }

    mutating func openMessages() throws(ByteCodingError) -> [OpenMessage] {
        var messages: [OpenMessage] = []
        for _ in try items() {
            let (messageID, stateByte) = try (id(), UInt8(number(bytes: 1)))
            var message = try OpenMessage(
                id: messageID,
                state: Self.tag(stateByte & ~OpenMessage.flagBits),
                attempt: Int(number(bytes: 4)),
                stamp: stamp(),
                since: time(),
                until: time()
            )
            let (expires, reasonBytes) = try (time(), number(bytes: 2))
            if expires.millisecondsSinceEpoch > 0 { message.expires = expires }
            if reasonBytes > 0 { message.reason = try text(length: Int(reasonBytes)) }
            let expiryBits = stateByte & OpenMessage.expiryBits
            if expiryBits != 0 { message.storedExpiry = try Self.tag(expiryBits) as LeaseExpiry }
            if stateByte & OpenMessage.hasLaneBit != 0 { message.lane = try lane() }
            if stateByte & OpenMessage.hasStartBit != 0 {
                message.storedStart = try time()
                let worker = try text(lengthBytes: 1)
                if !worker.isEmpty { message.worker = worker }
            }
            messages.append(message)
        }
        return messages
    }

    mutating func schedule() throws(ByteCodingError) -> Schedule {
        let (due, length) = try (time(), number(bytes: 4))
        return try Schedule(due: due, payload: Array(take(Int(length))))
    }

    mutating func consumer() throws(ByteCodingError) -> Consumer {
        let (own, after, flags, created) = try (name(), id(), UInt8(number(bytes: 1)), stamp())
        var start: UInt64? = flags & Consumer.startsAtZeroBit != 0 ? 0 : nil
        var settings = ConsumerSettings.omitted
        while true {
            switch UInt8(try number(bytes: 1)) {
            case ConsumerSetting.endTag:
                var consumer = Consumer(name: own, created: created, settings: settings, after: after, start: start)
                consumer.gap = flags & Consumer.gapBit != 0
                consumer.hasWorkers = flags & Consumer.hasWorkersBit != 0
                return consumer
            case ConsumerSetting.startTag: start = try id()
            case ConsumerSetting.recipientIsNameTag: settings.recipient = own
            case ConsumerSetting.pushOptionsTag: try readOptions(into: &settings.push)
            case let tag: try readSetting(tag, into: &settings)
            }
        }
    }

    private mutating func readOptions(into push: inout ConsumerSettings.Push?) throws(ByteCodingError) {
        let (sendsContent, rate) = try (flag(), Int(number(bytes: 4)))
        push?.sendsContent = sendsContent
        push?.rate = rate > 0 ? rate : nil
        for _ in try items() {
            let (header, value) = try (name().text, name().text)
            push?.headers[header] = value
        }
    }

    private mutating func readSetting(_ tag: UInt8, into settings: inout ConsumerSettings) throws(ByteCodingError) {
        switch ConsumerSetting.kindByTag[Int(tag)] {
        case nil: throw ByteCodingError("SettingTag \(tag) in consumer data requires a newer release")
        case .name(let property): settings[keyPath: property] = try name()
        case .names(let property): settings[keyPath: property] = try names()
        case .match:
            let attribute = try name()
            settings.filter.match[attribute] = try names()
        case .size(let property, _): settings[keyPath: property] = Int(clamping: try number(bytes: 8))
        case .optionalNumber(let property, _): settings[keyPath: property] = Int(try number(bytes: 4))
        case .flag(let property, _): settings[keyPath: property] = true
        case .number(let property, _): settings[keyPath: property] = Int(try number(bytes: 4))
        case .duration(let property, _): settings[keyPath: property] = try duration()
        case .optionalDuration(let property, _): settings[keyPath: property] = try duration()
        case .durations(let property, _, _):
            var durations: [Duration] = []
            for _ in try items() { durations.append(try duration()) }
            settings[keyPath: property] = durations
        case .rate(let property):
            guard let rate = try LeaseRate(Int(number(bytes: 4)), per: duration()) else {
                throw ByteCodingError("a rate is out of range")
            }
            settings[keyPath: property] = rate
        case .push:
            settings.push = try ConsumerSettings.Push(url: name().text, secrets: names().map(\.text))
        case .labels:
            let key = try name().text
            settings.labels[key] = try name().text
        }
    }
}
