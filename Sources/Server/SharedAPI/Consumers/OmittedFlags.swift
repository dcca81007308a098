package import TandemConsumers

/// The flags that a `PUT` of a consumer leaves alone if it omits them. Workers repeat their `PUT`, which must neither
/// end a pause nor expose the jobs to retention.
package struct OmittedFlags: Sendable {
    private let omitsPaused: Bool
    private let omitsKeep: Bool

    package init(in body: JSONFields) {
        omitsPaused = body["paused"] == nil
        omitsKeep = body["keep"] == nil
    }

    package func restore(in settings: inout ConsumerSettings, from replaced: ConsumerSettings) {
        if omitsPaused, replaced.paused { settings.paused = true }
        if omitsKeep, replaced.keep { settings.keep = true }
    }
}
