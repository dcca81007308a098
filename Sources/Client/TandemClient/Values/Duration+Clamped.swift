extension Duration {
    /// The nearest duration from zero to 68 years. A timer traps on one such as `.seconds(Int.max)`.
    var clamped: Duration { min(max(self, .zero), .seconds(Int32.max)) }
}
