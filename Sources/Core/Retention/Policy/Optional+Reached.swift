extension UInt64? {
    /// Whether this time or id is at most the given one. Nil stands for never.
    func isReached(at time: UInt64) -> Bool {
        guard let moment = self else { return false }
        return moment <= time
    }
}
