import Dispatch
package import TandemConsumers
package import TandemNodeRuntime

/// What the queues need from a node's replica.
package protocol QueueReplica: ReplicaService, ConsumerService {
    /// Like `consumers(completion:)`, but completes on a thread where slow work is allowed.
    func consumerSnapshot(completion: @escaping @Sendable (ConsumerSnapshot?) -> Void)
}

extension NodeRuntime: QueueReplica {
    package func consumerSnapshot(completion: @escaping @Sendable (ConsumerSnapshot?) -> Void) {
        consumers { snapshot in DispatchQueue.global().async { completion(snapshot) } }
    }
}
