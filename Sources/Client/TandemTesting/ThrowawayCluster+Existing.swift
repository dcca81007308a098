import TandemClient

#if canImport(Testing) && canImport(XCTest)
    import Testing
    import XCTest
#endif

// What differs if the tests use a cluster that already runs.
extension ThrowawayCluster {
    /// Whether this is the cluster in `TANDEM_TEST_URL`, which other tests share.
    public var isShared: Bool { !sharedNodes.isEmpty }

    /// Returns a name that no other test or test run uses, for a recipient, a sender, a queue or an idempotency key.
    ///
    /// The same argument gives the same name until the cluster stops. On a shared cluster, `stop()` removes the
    /// consumers, recurring messages and hooks that have such names.
    public func name(_ name: String) -> String { namePrefix + name }

    /// Skips the test if the cluster is shared.
    ///
    /// - Parameter action: what the test can't do then, such as "kill a node".
    func requireOwnNodes(to action: String) throws {
        if isShared { try Self.skipTest(thatWould: action) }
    }

    static func skipTest(thatWould action: String) throws -> Never {
        let variable = ExistingCluster.urlVariable
        let reason = "This test can't \(action) with the cluster in \(variable). Run it on Linux without that variable."
        #if canImport(Testing) && canImport(XCTest)
            if Test.current != nil { try Test.cancel(Comment(rawValue: reason)) }
            throw XCTSkip(reason)
        #else
            throw ThrowawayClusterError(.misuse, reason)
        #endif
    }

    /// Removes what would otherwise keep messages, or send more, after the test.
    func removeNamedResources() async {
        let client = client()
        do {
            for try await recurring in client.recurringMessages(prefix: namePrefix) {
                try await client.removeRecurring(recurring.name)
            }
            for try await hook in client.hooks(prefix: namePrefix) { try await client.removeHook(hook.name) }
            for try await consumer in client.consumers(prefix: namePrefix) {
                try await client.consumer(consumer.name).remove()
            }
        } catch {
            print("Can't remove the resources named \(namePrefix)… from the shared cluster: \(error)")
        }
    }
}
