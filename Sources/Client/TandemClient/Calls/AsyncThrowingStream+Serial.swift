extension AsyncThrowingStream where Element: Sendable, Failure == any Error {
    /// Like `init(unfolding:)`, but tasks that share the stream take turns, so that each element reaches one of them.
    ///
    /// An actor would not suffice, because it admits a second call while the first one waits for a node.
    init(serializing produce: @escaping @Sendable () async throws -> Element?) {
        let turn = Slots(1)
        self.init(unfolding: {
            guard await turn.acquire(within: nil) else { return nil }
            defer { turn.release() }
            return try await produce()
        })
    }
}
