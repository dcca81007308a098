extension MessageRetention {
    /// The retention of one recipient, or of all recipients with a prefix. It replaces the policy for them, and its
    /// limits apply to each recipient separately. A rule without limits keeps messages indefinitely.
    public struct Rule: Hashable, Codable, Sendable {
        /// The recipients of a rule. An exact name wins over a prefix, and a longer prefix over a shorter one.
        public enum Scope: Hashable, Sendable {
            /// Exactly this recipient.
            case recipient(String)
            /// The recipients whose names start with this text. An empty prefix matches all.
            case prefix(String)
        }

        /// Whether a rule has an effect.
        public enum State: String, Sendable {
            /// The rule applies.
            case active
            /// The rule removes and refuses nothing.
            case paused
            /// `untilHandled` can remove nothing, because no consumer with `keep` receives the rule's recipients.
            case noKeepConsumer = "no-keep-consumer"
        }

        /// Always equal, so that a rule from a response equals the one that was set.
        private struct Report: Hashable {
            var state: State?

            static func == (_: Self, _: Self) -> Bool { true }
            func hash(into _: inout Hasher) {}
        }

        /// A smaller `maxBytes` is rejected as a mistake.
        package static let bytesMin: UInt64 = 1 << 10

        /// Identifies the rule.
        public var name: String
        /// No two rules can have the same scope.
        public var scope: Scope
        /// Whether a message is removed once all of its consumers have handled it. A message without a `keep`
        /// consumer stays.
        public var untilHandled: Bool
        /// The maximum age of a message, at least one second.
        public var maxAge: Duration?
        /// The maximum number of messages of each recipient.
        public var maxMessages: UInt64?
        /// The maximum size of each recipient's messages, at least 1 KiB.
        public var maxBytes: UInt64?
        /// What happens when a recipient reaches `maxMessages` or `maxBytes`, one of which must be set. With nil, the
        /// oldest messages are removed, except those that a `keep` consumer has not handled.
        public var whenFull: WhenFull?
        /// A paused rule removes and refuses nothing. A restore pauses all rules.
        public var paused: Bool
        private var report = Report()

        /// The state that the cluster reported, or nil in a rule that you created. Comparisons ignore it.
        public package(set) var state: State? {
            get { report.state }
            set { report.state = newValue }
        }

        /// Creates a rule.
        public init(
            name: String,
            scope: Scope,
            untilHandled: Bool = false,
            maxAge: Duration? = nil,
            maxMessages: UInt64? = nil,
            maxBytes: UInt64? = nil,
            whenFull: WhenFull? = nil,
            paused: Bool = false
        ) {
            self.name = name
            self.scope = scope
            self.untilHandled = untilHandled
            self.maxAge = maxAge
            self.maxMessages = maxMessages
            self.maxBytes = maxBytes
            self.whenFull = whenFull
            self.paused = paused
        }

        private enum CodingKeys: CodingKey {
            case name, recipient, recipientPrefix, untilHandled, whenFull, paused, state
        }

        /// Decodes the body of `/retention/rules/{name}`.
        public init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: CodingKeys.self)
            let recipient = try container.decodeIfPresent(String.self, forKey: .recipient)
            let limits = try MessageRetention(from: decoder)
            self.init(
                name: try container.decode(String.self, forKey: .name),
                scope: try recipient.map(Scope.recipient)
                    ?? .prefix(container.decode(String.self, forKey: .recipientPrefix)),
                untilHandled: try container.decode(Bool.self, forKey: .untilHandled),
                maxAge: limits.maxAge,
                maxMessages: limits.maxMessages,
                maxBytes: limits.maxBytes,
                whenFull: limits.whenFull,
                paused: try container.decode(Bool.self, forKey: .paused)
            )
            state = try container.decodeIfPresent(String.self, forKey: .state).flatMap(State.init(rawValue:))
        }

        /// Encodes the body of `/retention/rules/{name}`, with null for an absent limit.
        public func encode(to encoder: any Encoder) throws {
            try encodeWithoutPause(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(paused, forKey: .paused)
            try container.encodeIfPresent(state?.rawValue, forKey: .state)
        }

        package func encodeWithoutPause(to encoder: any Encoder) throws {
            try MessageRetention(maxAge: maxAge, maxMessages: maxMessages, maxBytes: maxBytes).encode(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(name, forKey: .name)
            switch scope {
            case .recipient(let recipient): try container.encode(recipient, forKey: .recipient)
            case .prefix(let prefix): try container.encode(prefix, forKey: .recipientPrefix)
            }
            try container.encode(untilHandled, forKey: .untilHandled)
            try container.encode(whenFull, forKey: .whenFull)
        }
    }
}
