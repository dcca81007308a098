import TandemFormat
import TandemRaft
import TandemSimulatedDisk

/// The text form of faults, such as `crash a lost 3` or `cut a b`. It round-trips.
extension InjectedFault {
    /// Returns nil unless the input is in the form that `words` produces.
    init?(words: [String]) {
        guard let verb = words.first else { return nil }
        let rest = Array(words.dropFirst())
        switch (verb, rest.count) {
        case ("cut", 2): self = .cut(NodeID(rest[0]), NodeID(rest[1]))
        case ("mend", 2): self = .restoreLink(NodeID(rest[0]), NodeID(rest[1]))
        case ("swap", 2): self = .swap(NodeID(rest[0]), NodeID(rest[1]))
        case ("transfer", 1): self = .transfer(rest[0] == "any" ? nil : NodeID(rest[0]))
        case ("set", 2):
            guard let setting = Setting(rawValue: rest[0]), let value = Int(rest[1]) else { return nil }
            self = .set(setting, value)
        case ("remove", 1): self = .membership(.remove(rest[0] == "any" ? nil : NodeID(rest[0])))
        case ("join", 3), ("rejoin", 3):
            guard let kind = Membership.Member.Kind(name: rest[2]) else { return nil }
            self = .membership(.join(NodeID(rest[0]), as: NodeID(rest[1]), kind, rejoin: verb == "rejoin"))
        case ("promote", 2):
            guard let policy = PromotionPolicy(rawValue: rest[1]) else { return nil }
            self = .promote(NodeID(rest[0]), policy)
        case ("install", 2):
            guard let format = UInt8(rest[1]).flatMap(Format.init) else { return nil }
            self = .install(NodeID(rest[0]), format)
        case (_, 1): self.init(verb, among: Self.faults(of: NodeID(rest[0])))
        case (_, 2):
            guard let number = Int(rest[1]) else { return nil }
            self.init(verb, among: Self.faults(of: NodeID(rest[0]), number))
        case ("crash", 3), ("trap", 3):
            guard let power = Self.power(named: rest[1]), let number = Int(rest[2]) else { return nil }
            let id = NodeID(rest[0])
            self =
                verb == "crash"
                ? .crash(id, power: power, operations: number) : .trap(id, power: power, operation: number)
        case ("flip", 3):
            guard let target = FlipTarget(rawValue: rest[1]), let number = Int(rest[2]) else { return nil }
            self = .flip(NodeID(rest[0]), target, number)
        default: return nil
        }
    }

    /// Selects the fault that `words` writes with this verb.
    private init?(_ verb: String, among faults: [InjectedFault]) {
        guard let fault = faults.first(where: { $0.words[0] == verb }) else { return nil }
        self = fault
    }

    private static func faults(of id: NodeID) -> [InjectedFault] {
        [
            .start(id), .pause(id), .resume(id), .hangDisk(id), .fillDisk(id), .healDisk(id), .wipe(id), .promote(id),
            .membership(.demote(id)), .membership(.readdress(id)), .backUp(id), .restore(id), .move(id), .copy(id),
            .loseTail(id),
        ]
    }

    private static func faults(of id: NodeID, _ number: Int) -> [InjectedFault] {
        [
            .slowDisk(id, number), .failDisk(id, operation: number), .crowdDisk(id, operation: number),
            .lackFile(id, operation: number), .jumpClock(id, number), .rateClock(id, number), .narrowLinks(id, number),
            .erraticDisk(id, number),
        ]
    }

    var words: [String] {
        switch self {
        case .crash(let id, let power, let number): ["crash", id.rawValue, Self.name(of: power), "\(number)"]
        case .trap(let id, let power, let number): ["trap", id.rawValue, Self.name(of: power), "\(number)"]
        case .start(let id): ["start", id.rawValue]
        case .pause(let id): ["pause", id.rawValue]
        case .resume(let id): ["resume", id.rawValue]
        case .cut(let from, let to): ["cut", from.rawValue, to.rawValue]
        case .restoreLink(let from, let to): ["mend", from.rawValue, to.rawValue]
        case .set(let setting, let value): ["set", setting.rawValue, "\(value)"]
        case .slowDisk(let id, let number): ["slow", id.rawValue, "\(number)"]
        case .erraticDisk(let id, let number): ["erratic", id.rawValue, "\(number)"]
        case .narrowLinks(let id, let bytes): ["narrow", id.rawValue, "\(bytes)"]
        case .loseTail(let id): ["zero", id.rawValue]
        case .hangDisk(let id): ["hang", id.rawValue]
        case .fillDisk(let id): ["fill", id.rawValue]
        case .healDisk(let id): ["ease", id.rawValue]
        case .failDisk(let id, let number): ["fail", id.rawValue, "\(number)"]
        case .crowdDisk(let id, let number): ["crowd", id.rawValue, "\(number)"]
        case .lackFile(let id, let number): ["lack", id.rawValue, "\(number)"]
        case .jumpClock(let id, let number): ["jump", id.rawValue, "\(number)"]
        case .rateClock(let id, let number): ["rate", id.rawValue, "\(number)"]
        case .transfer(let id): ["transfer", id?.rawValue ?? "any"]
        case .wipe(let id): ["wipe", id.rawValue]
        case .backUp(let id): ["backup", id.rawValue]
        case .restore(let id): ["restore", id.rawValue]
        case .move(let id): ["move", id.rawValue]
        case .swap(let id, let other): ["swap", id.rawValue, other.rawValue]
        case .copy(let id): ["copy", id.rawValue]
        case .install(let id, let format): ["install", id.rawValue, "\(format.rawValue)"]
        case .flip(let id, let target, let number): ["flip", id.rawValue, target.rawValue, "\(number)"]
        case .promote(let id, let policy): ["promote", id.rawValue] + (policy == .full ? [] : [policy.rawValue])
        case .membership(.join(let machine, let id, let kind, let rejoin)):
            [rejoin ? "rejoin" : "join", machine.rawValue, id.rawValue, kind.name]
        case .membership(.remove(let id)): ["remove", id?.rawValue ?? "any"]
        case .membership(.readdress(let id)): ["readdress", id.rawValue]
        case .membership(.demote(let id)): ["demote", id.rawValue]
        }
    }

    /// What happens to unsynced writes. `process` means that the machine keeps its power.
    private static let powers: [(name: String, power: PowerLossEffect?)] = [
        ("process", nil), ("lost", .lost), ("kept", .kept), ("drawn", .drawn),
    ]

    private static func power(named name: String) -> PowerLossEffect?? {
        powers.first { $0.name == name }.map(\.power)
    }

    private static func name(of power: PowerLossEffect?) -> String {
        powers.first { $0.power == power }?.name ?? "process"
    }
}
