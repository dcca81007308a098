/// The settings of leasing that only the simulator and tests change.
package struct LeasingTuning: Hashable, Sendable {
    /// A queue with this many lanes discovers no more until some have finished.
    package var lanesMax = ConsumerLimits.lanesMax
    /// How long lease requests wait for the discovery of a backlog's lanes, before they use those that are known.
    package var discoveryWait = Duration.milliseconds(250)
    /// Whether `LeasingInvariants` checks every plan.
    package var checksPlans = false

    package init() {}
}
