package import TandemRaft

extension ReplicateBody {
    package static var empty: Self { Self() }

    package mutating func code(_ field: inout some WireCoder) {
        field("append", &append)
        field("heartbeat", &heartbeat)
    }
}

extension ReplicateBody.Append {
    package static var empty: Self { Self(term: 0, previousTerm: 0, previousIndex: 0, commit: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("previousTerm", &previousTerm)
        field("previousIndex", &previousIndex)
        field("previousChain", &previousChain)
        field("commit", &commit)
        field("entries", &entries)
        field("entryBytes", &entryBytes)
    }
}

extension ReplicateBody.Heartbeat {
    package static var empty: Self { Self(term: 0, commit: 0, round: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("commit", &commit)
        field("leaderCommit", &leaderCommit)
        field("round", &round)
        field("pause", &pause)
        field("mark", &mark)
        field("verdict", &verdict)
    }
}

extension HistoryMark: WireObject {
    package static var empty: Self { Self(entry: .zero, chain: .empty) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &entry.term)
        field("index", &entry.index)
        field("chain", &chain)
    }
}

extension ReplicateReplyBody {
    package static var empty: Self { Self() }

    package mutating func code(_ field: inout some WireCoder) {
        field("append", &append)
        field("heartbeat", &heartbeat)
    }
}

extension ReplicateReplyBody.Append {
    package static var empty: Self { Self(term: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("match", &match)
        field("rejected", &rejected)
        field("hintTerm", &hintTerm)
        field("hintIndex", &hintIndex)
    }
}

extension Heartbeat.Reply: WireObject {
    package static var empty: Self { Self(term: 0, round: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        field("term", &term)
        field("round", &round)
        field("equalThrough", &history.equalThrough)
        field("different", &history.different)
        field("own", &history.own)
        field("end", &history.end)
    }
}
