// How the contents of `POST /replicate` are written and read.

extension ReplicateBody {
    package init(_ members: WireFieldReader) throws {
        append = try members.optional("append")
        heartbeat = try members.optional("heartbeat")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("append", append)
        try members.write("heartbeat", heartbeat)
    }
}

extension ReplicateBody.Append {
    package init(_ members: WireFieldReader) throws {
        term = try members.required("term")
        previousTerm = try members.required("previousTerm")
        previousIndex = try members.required("previousIndex")
        previousChain = try members.optional("previousChain")
        commit = try members.required("commit")
        entries = try members.optional("entries")
        entryBytes = try members.optional("entryBytes")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("term", term)
        try members.write("previousTerm", previousTerm)
        try members.write("previousIndex", previousIndex)
        try members.write("previousChain", previousChain)
        try members.write("commit", commit)
        try members.write("entries", entries)
        try members.write("entryBytes", entryBytes)
    }
}

extension ReplicateBody.Heartbeat {
    package init(_ members: WireFieldReader) throws {
        term = try members.required("term")
        commit = try members.required("commit")
        leaderCommit = try members.optional("leaderCommit")
        round = try members.required("round")
        pause = try members.optional("pause")
        mark = try members.optional("mark")
        verdict = try members.optional("verdict")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("term", term)
        try members.write("commit", commit)
        try members.write("leaderCommit", leaderCommit)
        try members.write("round", round)
        try members.write("pause", pause)
        try members.write("mark", mark)
        try members.write("verdict", verdict)
    }
}

extension HistoryMarkBody {
    package init(_ members: WireFieldReader) throws {
        term = try members.required("term")
        index = try members.required("index")
        chain = try members.required("chain")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("term", term)
        try members.write("index", index)
        try members.write("chain", chain)
    }
}

extension ReplicateReplyBody {
    package init(_ members: WireFieldReader) throws {
        append = try members.optional("append")
        heartbeat = try members.optional("heartbeat")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("append", append)
        try members.write("heartbeat", heartbeat)
    }
}

extension ReplicateReplyBody.Append {
    package init(_ members: WireFieldReader) throws {
        term = try members.required("term")
        match = try members.optional("match")
        rejected = try members.optional("rejected")
        hintTerm = try members.optional("hintTerm")
        hintIndex = try members.optional("hintIndex")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("term", term)
        try members.write("match", match)
        try members.write("rejected", rejected)
        try members.write("hintTerm", hintTerm)
        try members.write("hintIndex", hintIndex)
    }
}

extension ReplicateReplyBody.Heartbeat {
    package init(_ members: WireFieldReader) throws {
        term = try members.required("term")
        round = try members.required("round")
        equalThrough = try members.optional("equalThrough")
        different = try members.optional("different")
        own = try members.optional("own")
        end = try members.optional("end")
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("term", term)
        try members.write("round", round)
        try members.write("equalThrough", equalThrough)
        try members.write("different", different)
        try members.write("own", own)
        try members.write("end", end)
    }
}
