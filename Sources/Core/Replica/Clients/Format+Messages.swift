import TandemBroker
import TandemFormat

extension Format {
    /// The first feature of these messages that this format lacks. Sends, acks, schedules and recurring messages all
    /// ask here. It reads no payload if the format allows every field.
    func firstMissingFeature(in payloads: some Collection<[UInt8]>) -> Feature? {
        if !allows(.expiry), payloads.contains(where: { (try? Command.expires($0)) == true }) { return .expiry }
        for tag in MessageExtras.Tag.allCases {
            guard let feature = tag.feature, !allows(feature) else { continue }
            if payloads.contains(where: { (try? Command.has(tag, in: $0)) == true }) { return feature }
        }
        return nil
    }
}

extension MessageExtras.Tag {
    /// What the cluster's format must allow before a client can store this field.
    fileprivate var feature: Feature? {
        switch self {
        case .json, .attributes, .scheduled: .messageFields
        case .group, .priority: .groups
        // Only the primary adds these, and it checks the format where it does.
        case .dead, .recurring, .deadScheduled: nil
        }
    }
}
