import TandemConsumers
import TandemRaft

extension ConsumerFeatures {
    init(_ format: Format) {
        self = []
        if format.allows(.extendedConsumers) { insert(.extendedConsumers) }
        if format.allows(.safeQueues) { insert(.safeQueues) }
        if format.allows(.typedMarkers) { insert(.typedMarkers) }
        if format.allows(.runningJobs) { insert(.runningJobs) }
        if format.allows(.deliveryReports) { insert(.deliveryReports) }
        if format.allows(.queueLimits) { insert(.queueLimits) }
    }
}
