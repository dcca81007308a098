import TandemAPI
import TandemFormat
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemRetention
import TandemSecurity

/// The body of `/status`: a `ClusterStatus`, and the fields that the client library does not have. Every field is
/// always present; unknown values are null.
struct StatusReport: Encodable, Sendable {
    let status: ClusterStatus
    /// How many idempotency keys this node knows.
    let keyCount: Int
    let consumers: ConsumerSummary

    func encode(to encoder: any Encoder) throws {
        var members = WithNulls(value: status).members
        // The response begins with these two.
        members["health"] = nil
        members["summary"] = nil
        members["idempotencyKeys"] = WithNulls(value: ["known": keyCount, "limit": ReplicaStatus.keysMax])
        members["consumers"] = WithNulls(value: consumers)
        try members.encode(to: encoder)
    }
}

/// The consumers in `/status`.
package struct ConsumerSummary: Sendable {
    package var count = 0
    package var scheduled = 0
    package var stateBytes = 0
    package var holdingRetention: String?

    package init() {}
}

/// Encodes nil as null at every level, where a synthesized `Encodable` would omit the field.
private struct WithNulls: Encodable {
    let value: Any

    var members: [String: WithNulls] {
        Mirror(reflecting: value).children.reduce(into: [:]) { $0[$1.label ?? ""] = WithNulls(value: $1.value) }
    }

    func encode(to encoder: any Encoder) throws {
        let mirror = Mirror(reflecting: value)
        let children = mirror.children.map { WithNulls(value: $0.value) }
        switch mirror.displayStyle {
        case .optional: try children.first.encode(to: encoder)
        case .collection: try children.encode(to: encoder)
        case .struct where !(value is any LosslessStringConvertible): try members.encode(to: encoder)
        default:
            guard let leaf = value as? any Encodable else { preconditionFailure("\(type(of: value)) is not Encodable") }
            try leaf.encode(to: encoder)
        }
    }
}

extension ClusterStatus {
    init(_ status: ReplicaStatus, _ credentials: Credentials, version: String, uptime: Duration) {
        self.init()
        node.id = status.nodeID.rawValue
        node.incarnation = status.incarnation.rawValue.hexadecimal
        node.url = status.url
        node.kind = status.kind.name
        node.version = version
        node.uptimeSeconds = UInt64(uptime.components.seconds)
        cluster.id = status.clusterID?.description
        cluster.epoch = status.epoch
        cluster.format = status.format?.rawValue
        role = status.roleName
        state = Self.state(status.role)
        term = status.term
        leader = status.leader.map { Leader(id: $0.id.rawValue, url: $0.url) }
        lastIndex = status.lastIndex
        lastTerm = status.lastTerm
        commitIndex = status.commitIndex
        mayLackAfter = status.mayLackAfter
        snapshotIncomplete = status.lacksCarries
        appliedIndex = status.appliedIndex
        catchUp = status.catchUp
        firstId = status.firstID
        lastId = status.lastID
        messages = status.messageCount
        degraded = status.degraded
        members = status.members.map { Member($0) }
        clock.hlc = status.hlc
        clock.synchronized = status.kernelClock?.isSynchronized
        clock.offsetMs = status.kernelClock?.offsetMilliseconds
        clock.maxErrorMs = status.kernelClock?.maxErrorMilliseconds
        storage.bytes = status.storageBytes
        storage.freeBytes = status.freeBytes
        storage.liveBytes = status.cleaningAsPrimary?.liveBytes.map { UInt64(clamping: $0) }
        storage.cleaning = status.cleaningAsPrimary?.isCleaning
        storage.oldestIndex = status.oldestIndex
        storage.erasedThrough = status.erasedThrough
        storage.fsyncMsP99 = status.fsyncMillisecondsP99.flatMap { $0.isFinite ? $0 : nil }
        storage.scrubs = status.health.scrubs
        storage.damagedEntries = status.health.lost.reduce(0) { $0 + UInt64($1.count) }
        storage.repairedEntries = status.health.repaired
        let generations = credentials.secret?.generations.map(\.fingerprint) ?? []
        security = Security(mode: credentials.mode.rawValue, generations: generations)
        problems = status.problems.map { Problem(name: $0.name.rawValue, detail: $0.detail) }
        notices = status.notices.map { Problem(name: $0.name.rawValue, detail: $0.detail) }
    }

    private static func state(_ role: ReplicaStatus.Role) -> String {
        switch role {
        case .forming: "forming"
        case .follower: "follower"
        case .preCandidate, .candidate: "candidate"
        case .leader: "leader"
        }
    }
}

extension ReplicaStatus {
    /// primary, backup, learner or witness.
    var roleName: String {
        switch kind {
        case .learner: "learner"
        case .witness: "witness"
        case .voter: role == .leader ? "primary" : "backup"
        }
    }
}

extension ClusterStatus.Member {
    init(_ member: ReplicaStatus.Member) {
        self.init()
        id = member.id.rawValue
        url = member.url
        kind = member.kind.name
        incarnation = member.incarnation.rawValue.hexadecimal
        matchIndex = member.matchIndex
        lagEntries = member.lagEntries
        lastContactMs = member.lastContactMilliseconds.map { Int64($0) }
        clockOffsetMs = member.clockOffsetMilliseconds
        roundTripMs = member.roundTripMilliseconds
        reachable = member.reachable
        stalled = member.isStalled
    }
}
