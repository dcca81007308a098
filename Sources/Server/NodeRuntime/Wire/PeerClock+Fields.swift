package import TandemReplica

extension PeerClock: WireObject {
    package static var empty: Self { Self(sent: 0, note: .empty) }

    package mutating func code(_ field: inout some WireCoder) {
        field("sent", &sent)
        field("note", &note)
    }
}

extension PeerClock.RequestMetadata: WireObject {
    package static var empty: Self { Self() }

    package mutating func code(_ field: inout some WireCoder) {
        field("exchange", &exchange)
        field("offsets", &offsets)
    }
}

extension ClockExchange: WireObject {
    package static var empty: Self { Self(sent: 0, received: 0, answered: 0, returned: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("sent", &sent)
        field("received", &received)
        field("answered", &answered)
        field("returned", &returned)
    }
}

extension PeerClock.ReplyMetadata: WireObject {
    package static var empty: Self { Self(received: 0, answered: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("received", &received)
        field("answered", &answered)
    }
}
