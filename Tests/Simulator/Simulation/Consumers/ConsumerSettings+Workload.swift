import TandemBroker
import TandemConsumers
import TandemRaft

extension ConsumerSettings {
    /// The current settings with this filter and, if they have `keep`, this cleanup.
    func asChange(of current: ConsumerSettings) -> Result<ConsumerSettings, ConsumerError> {
        var changed = current
        changed.filter = filter
        if current.keep { changed.removeHandled = removeHandled }
        return .success(changed)
    }

    mutating func drawRouting(with random: inout SplitMix64) {
        maxLeasedPerGroup = random.pick([nil, 1, 2])
        filter.match = ["kind": random.pick([["0"], ["0", "2"]])]
        switch random.next(below: 3) {
        case 0: (recipient, filter.recipients) = (nil, ["r1", "r2"])
        case 1: (recipient, filter.recipientPrefix) = (nil, "r")
        default: break
        }
    }

    /// Sometimes adds `collapse`, rates and a size limit.
    mutating func drawPacing(with random: inout SplitMix64) {
        if maxBatchPerGroup == nil, random.hits(permille: 200) {
            collapse = true
            delay = random.pick([nil, .milliseconds(80)])
        }
        if random.hits(permille: 120) { rate = LeaseRate(5, per: .milliseconds(20)) }
        if random.hits(permille: 120) { ratePerGroup = LeaseRate(2, per: .milliseconds(15)) }
        // The limit is never reached, but the ledger's count for it is audited.
        if keep, filter.restrictsRecipients, random.hits(permille: 400) { maxMessages = 1_000_000 }
    }
}
