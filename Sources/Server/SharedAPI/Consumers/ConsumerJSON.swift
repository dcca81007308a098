package import TandemBroker
import TandemCoding
package import TandemConsumers

extension [UInt8] {
    /// Adds a consumer's name and settings, except `push`.
    package mutating func add(_ settings: ConsumerSettings, of name: ExactText) {
        add("name", name.text)
        for setting in ConsumerSettings.table { add(setting, in: settings) }
    }

    private mutating func add(_ setting: ConsumerSetting, in settings: ConsumerSettings) {
        let name = setting.name
        switch setting.kind {
        case .name(let property): add(name, settings[keyPath: property]?.text)
        case .names(let property):
            if !settings[keyPath: property].isEmpty { add(name, settings[keyPath: property].map(\.text)) }
        case .match:
            guard !settings.filter.match.isEmpty else { return }
            append(jsonKey: name)
            self += Self.object { json in
                for (attribute, values) in settings.filter.sortedMatch {
                    json.add(attribute.text, values.map(\.text))
                }
            }
        case .optionalNumber(let property, _), .size(let property, _):
            if let number = settings[keyPath: property] { add(name, number) }
        case .flag(let property, let showsFalse):
            if showsFalse || settings[keyPath: property] { add(name, settings[keyPath: property]) }
        case .number(let property, _): add(name, settings[keyPath: property])
        case .duration(let property, _): add(name, settings[keyPath: property].shortForm)
        case .optionalDuration(let property, _): add(name, settings[keyPath: property]?.shortForm)
        case .durations(let property, _, _): add(name, settings[keyPath: property].map(\.shortForm))
        case .rate(let property): add(name, settings[keyPath: property]?.description)
        case .labels: add(name, settings.labels)
        // It depends on the caller, and comes last.
        case .push: break
        }
    }

    package mutating func add(_ delivery: LeasedMessage) {
        add("lease", delivery.lease.description)
        add("attempt", delivery.attempt)
        add("until", delivery.until.description)
        if delivery.restarts { add("restart", true) }
        append(jsonKey: "message")
        append(json: delivery.message, embeddingJSON: true)
    }
}
