extension TandemError {
    /// The response's `Retry-After`, or zero.
    package var retryAfter: Duration { hints.pause }
}
