/// The data formats that have added consumer settings, by their numbers.
package enum SettingFormat: Int, Sendable {
    /// The first format with consumers.
    case third = 3
    case fourth, fifth, sixth, seventh

    /// What to do about anything that the cluster's format does not allow. It follows the word "requires".
    package static let upgradeRemedy =
        "a newer version on every node, without --max-format. See mixed-versions or format-held in /status"

    /// What a dispatcher may write once its cluster uses this format.
    var features: ConsumerFeatures {
        switch self {
        case .third: []
        case .fourth: .extendedConsumers
        case .fifth: .safeQueues
        case .sixth: .runningJobs
        case .seventh: .queueLimits
        }
    }

    /// The error for a field that needs this format, in a cluster with an earlier one.
    package func refusal(of field: String) -> ConsumerError {
        .invalid(field: field, rule: "requires data format \(rawValue), and so \(Self.upgradeRemedy)")
    }
}
