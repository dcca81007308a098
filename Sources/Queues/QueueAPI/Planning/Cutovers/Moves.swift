package import TandemBroker

/// The queues between which a list of changes moves messages.
package struct Moves: Sendable {
    /// A queue's filter for new messages before and after the changes; nil if it gets none.
    package typealias Route = (name: ExactText, old: MessageFilter?, new: MessageFilter?)

    /// The queues that lose messages to another one.
    package private(set) var sources: Set<ExactText> = []
    /// The queues that gain messages from another one.
    package private(set) var destinations: Set<ExactText> = []

    /// Whether these queues get all messages that another one got before the changes.
    package static func covers(_ routes: [Route], _ other: Route) -> Bool {
        routes.reduce(other.old) { $0?.subtracting($1.new) } == nil
    }

    package init(_ routes: [Route]) {
        typealias Gain = (name: ExactText, filter: MessageFilter)
        let gains: [Gain] = routes.compactMap { route in route.new?.subtracting(route.old).map { (route.name, $0) } }
        let wide = gains.filter { $0.filter.recipientNames.isEmpty }
        var byRecipient: [ExactText: [Gain]] = [:]
        for gain in gains { for name in gain.filter.recipientNames { byRecipient[name, default: []].append(gain) } }
        for route in routes {
            guard let lost = route.old?.subtracting(route.new) else { continue }
            let names = lost.recipientNames
            for gain in names.isEmpty ? gains : wide + names.flatMap({ byRecipient[$0] ?? [] }) {
                let isKnown = sources.contains(route.name) && destinations.contains(gain.name)
                guard !isKnown, gain.name != route.name, lost.overlaps(gain.filter) else { continue }
                sources.insert(route.name)
                destinations.insert(gain.name)
            }
        }
    }
}
