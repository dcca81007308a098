/// The cases of `Feature` that decide what a dispatcher may write.
///
/// The gateway uses this module without `Raft`, so `ConsumerSession` derives the set from the cluster's format.
package struct ConsumerFeatures: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package static let extendedConsumers = Self(rawValue: 1)
    package static let safeQueues = Self(rawValue: 2)
    package static let runningJobs = Self(rawValue: 4)
    package static let queueLimits = Self(rawValue: 8)
    package static let deliveryReports = Self(rawValue: 64)
    package static let typedMarkers = Self(rawValue: 128)

    package static let all = Self(rawValue: .max)
}
