package import TandemRaft

// The bodies of `/vote`, `/read-index` and `/take-over`, and the reply to `/snapshot`.

extension RequestVote: WireObject {
    package static var empty: Self { Self(term: 0, isPreVote: false, lastEntry: .zero) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("preVote", &isPreVote)
        field("lastTerm", &lastEntry.term)
        field("lastIndex", &lastEntry.index)
        field("transfer", &isTransfer)
    }
}

extension RequestVote.Reply: WireObject {
    package static var empty: Self { Self(term: 0, isPreVote: false, granted: false) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("preVote", &isPreVote)
        field("granted", &granted)
    }
}

extension ReadIndex: WireObject {
    package static var empty: Self { Self(term: 0, round: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("round", &round)
    }
}

extension ReadIndex.Reply: WireObject {
    package static var empty: Self { Self(term: 0, round: 0, index: nil) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("round", &round)
        field("index", &index)
    }
}

extension TimeoutNow: WireObject {
    package static var empty: Self { Self(term: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
    }
}

extension TimeoutNow.Reply: WireObject {
    package static var empty: Self { Self(term: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
    }
}

extension InstallSnapshot.Reply: WireObject {
    package static var empty: Self { Self(term: 0, match: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("match", &match)
    }
}
