#if ServiceLifecycle
    import ServiceLifecycle
#endif

extension Worker {
    /// Like `run`, but also stops when the enclosing `ServiceGroup` shuts down.
    func runUntilShutdown() async throws(TandemError) {
        #if ServiceLifecycle
            let failure = await withGracefulShutdownHandler { () -> TandemError? in
                do throws(TandemError) {
                    try await run()
                    return nil
                } catch {
                    return error
                }
            } onGracefulShutdown: {
                self.stop()
            }
            if let failure { throw failure }
        #else
            try await run()
        #endif
    }
}
