import TandemBroker
import TandemConsumers

/// What the `ConsumerChecker` knows about the removed queues.
struct RemovedQueueModels {
    private var queues: [HybridTimestamp: ConsumerModel] = [:]

    mutating func apply(
        _ change: RemovedQueueChange,
        to name: ExactText,
        ended: HybridTimestamp,
        among consumers: inout [ExactText: ConsumerModel]
    ) {
        switch change {
        case .hide: queues[ended] = consumers.removeValue(forKey: name)
        case .copyPosition(let successor):
            if let predecessor = queues[ended] { consumers[successor]?.takePosition(of: predecessor) }
        case .moveOpen(let successor):
            guard let predecessor = queues[ended] else { return }
            consumers[successor]?.takeOpen(of: predecessor)
            queues[ended]?.open = [:]
        case .rewind(let after, let retries): queues[ended]?.rewind(to: after, retries: retries)
        case .setPeriods: break
        case .forget: queues[ended] = nil
        }
    }
}
