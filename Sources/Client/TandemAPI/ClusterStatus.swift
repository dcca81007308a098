public import Messaging

/// The state of a node and its cluster, as the node sees it: `GET /status`.
public struct ClusterStatus: Hashable, Codable, Sendable {
    /// `ok`, `warning` if something needs attention, or `unavailable` if writes fail.
    public package(set) var health: String?
    /// One sentence for people that explains `health`.
    public package(set) var summary: String?
    /// The responding node.
    public package(set) var node: Node = Node()
    /// The cluster it belongs to.
    public package(set) var cluster: Cluster = Cluster()
    /// `primary`, `backup`, `learner` or `witness`.
    public package(set) var role: String = ""
    /// `leader`, `follower`, `candidate` or `forming`.
    public package(set) var state: String = ""
    /// The Raft term.
    public package(set) var term: UInt64 = 0
    /// The primary, if one is known.
    public package(set) var leader: Leader?
    /// The last entry in the node's log.
    public package(set) var lastIndex: UInt64 = 0
    /// The term of the last entry. Compare logs by `lastTerm`, then by `lastIndex`.
    public package(set) var lastTerm: UInt64?
    /// The last entry that is known to be committed.
    public package(set) var commitIndex: UInt64 = 0
    /// The id after which a promotion of this node can lose acknowledged messages. Nil if every commit needed this
    /// node.
    public package(set) var mayLackAfter: UInt64?
    /// Whether the node is catching up from a snapshot, so that it may lack messages with any id.
    public package(set) var snapshotIncomplete: Bool?
    /// The last entry that is visible to reads on this node.
    public package(set) var appliedIndex: UInt64 = 0
    /// The progress of a node that has joined, restarted or been away. Nil if it is up to date.
    public package(set) var catchUp: CatchUp?
    /// The id of the oldest retained message, if any.
    public package(set) var firstId: UInt64?
    /// The id of the newest message, if any.
    public package(set) var lastId: UInt64?
    /// The number of retained messages.
    public package(set) var messages: UInt64 = 0
    /// Whether the cluster is running with reduced redundancy.
    public package(set) var degraded: Bool = false
    /// All members, as this node sees them.
    public package(set) var members: [Member] = []
    /// The node's clocks.
    public package(set) var clock: Clock = Clock()
    /// The node's disk.
    public package(set) var storage: Storage = Storage()
    /// The state of TLS and tokens.
    public package(set) var security: Security?
    /// Problems that need an operator's attention. Empty if the node is healthy.
    public package(set) var problems: [Problem] = []
    /// Conditions of a healthy node that an operator should know, such as a full recipient.
    public package(set) var notices: [Problem]?

    package init() {}

    /// The responding node.
    public struct Node: Hashable, Codable, Sendable {
        /// The node's name, such as `a`.
        public package(set) var id: String = ""
        /// The random id of the data directory.
        public package(set) var incarnation: String?
        /// The advertised URL.
        public package(set) var url: String = ""
        /// `voter`, `learner` or `witness`.
        public package(set) var kind: String = ""
        /// The server version.
        public package(set) var version: String = ""
        /// The time since the process started.
        public package(set) var uptimeSeconds: UInt64 = 0
    }

    /// The identity of a cluster.
    public struct Cluster: Hashable, Codable, Sendable {
        /// A random id assigned at bootstrap, or nil until then.
        public package(set) var id: String?
        /// Increases with each forced promotion.
        public package(set) var epoch: UInt64 = 0
        /// The newest data format that all members support.
        public package(set) var format: UInt8?
    }

    /// The primary.
    public struct Leader: Hashable, Codable, Sendable {
        /// The node's name.
        public let id: String
        /// The advertised URL.
        public let url: String

        package init(id: String, url: String) {
            self.id = id
            self.url = url
        }
    }

    /// The progress of a node that is catching up.
    public struct CatchUp: Hashable, Codable, Sendable {
        /// The first unfinished stage: `copying` the log, `applying` it, or `indexing` its messages.
        public let stage: String
        /// The log entries that this stage has done.
        public let doneEntries: UInt64
        /// The log entries that each stage must do. It grows with new writes.
        public let totalEntries: UInt64
        /// An estimate of the time until all stages are finished. Nil at first, and while the node is not gaining.
        public let secondsLeft: UInt64?

        package init(stage: String, doneEntries: UInt64, totalEntries: UInt64, secondsLeft: UInt64?) {
            self.stage = stage
            self.doneEntries = doneEntries
            self.totalEntries = totalEntries
            self.secondsLeft = secondsLeft
        }
    }

    /// A member, as seen by the responding node. Unknown values are nil.
    public struct Member: Hashable, Codable, Sendable {
        /// The node's name.
        public package(set) var id: String = ""
        /// The advertised URL.
        public package(set) var url: String = ""
        /// `voter`, `learner` or `witness`.
        public package(set) var kind: String = ""
        /// The random id of its data directory.
        public package(set) var incarnation: String?
        /// The last entry known to be on its disk.
        public package(set) var matchIndex: UInt64?
        /// The replication lag, in log entries.
        public package(set) var lagEntries: UInt64?
        /// Milliseconds since the last contact.
        public package(set) var lastContactMs: Int64?
        /// How far the member's clock is ahead of the responding node's, in milliseconds.
        public package(set) var clockOffsetMs: Double?
        /// The network's round-trip time between the responding node and the member, in milliseconds.
        public package(set) var roundTripMs: Double?
        /// Whether the member is reachable.
        public package(set) var reachable: Bool?
        /// Whether the member responds, but has stopped storing entries.
        public package(set) var stalled: Bool?

        package init() {}
    }

    /// A node's clocks.
    public struct Clock: Hashable, Codable, Sendable {
        /// The hybrid logical clock.
        public package(set) var hlc: HybridTimestamp = .zero
        /// Whether the kernel reports the clock as synchronized, for example by NTP.
        public package(set) var synchronized: Bool?
        /// The clock's error according to the kernel, in milliseconds.
        public package(set) var offsetMs: Double?
        /// The maximum clock error, in milliseconds.
        public package(set) var maxErrorMs: Double?
    }

    /// A node's disk.
    public struct Storage: Hashable, Codable, Sendable {
        /// Bytes in use.
        public package(set) var bytes: UInt64 = 0
        /// Free bytes, or nil if unknown, for example before the node joins a cluster.
        public package(set) var freeBytes: UInt64?
        /// An estimate of the bytes that are still needed. Only the primary has one.
        public package(set) var liveBytes: UInt64?
        /// Whether compaction is freeing space. Only the primary knows.
        public package(set) var cleaning: Bool?
        /// The first entry in the node's log.
        public package(set) var oldestIndex: UInt64?
        /// The node has erased the content that was removed up to this entry. Nil from a witness.
        public package(set) var erasedThrough: UInt64?
        /// The p99 fsync latency, in milliseconds.
        public package(set) var fsyncMsP99: Double?
        /// The number of complete scans for log corruption since startup.
        public package(set) var scrubs: UInt64 = 0
        /// The number of log entries that are currently corrupt.
        public package(set) var damagedEntries: UInt64 = 0
        /// The number of entries repaired from peers since startup.
        public package(set) var repairedEntries: UInt64 = 0
    }

    /// The state of TLS and tokens on a node.
    public struct Security: Hashable, Codable, Sendable {
        /// `off`, `on`, or `mixed` if the node has a secret but also accepts insecure requests.
        public let mode: String
        /// The fingerprints of the secret's generations, starting with the generation that signs.
        public let generations: [String]

        package init(mode: String, generations: [String]) {
            self.mode = mode
            self.generations = generations
        }
    }

    /// A problem that needs an operator's attention.
    public struct Problem: Hashable, Codable, Sendable {
        /// A short name, such as `disk-full`.
        public let name: String
        /// The cause and remedy.
        public let detail: String

        package init(name: String, detail: String) {
            self.name = name
            self.detail = detail
        }
    }
}
