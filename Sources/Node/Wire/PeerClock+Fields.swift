import Replica

// How times are written and read.

extension PeerClock: WireObject {
    package init(_ members: WireFieldReader) throws {
        self.init(sent: try members.required("sent"), note: try members.required("note"))
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("sent", sent)
        try members.write("note", note)
    }
}

extension PeerClock.RequestMetadata: WireObject {
    package init(_ members: WireFieldReader) throws {
        self.init(exchange: try members.optional("exchange"), offsets: try members.optional("offsets"))
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("exchange", exchange)
        try members.write("offsets", offsets)
    }
}

extension ClockExchange: WireObject {
    package init(_ members: WireFieldReader) throws {
        self.init(
            sent: try members.required("sent"),
            received: try members.required("received"),
            answered: try members.required("answered"),
            returned: try members.required("returned")
        )
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("sent", sent)
        try members.write("received", received)
        try members.write("answered", answered)
        try members.write("returned", returned)
    }
}

extension PeerClock.ReplyMetadata: WireObject {
    package init(_ members: WireFieldReader) throws {
        self.init(received: try members.required("received"), answered: try members.required("answered"))
    }

    package func write(to members: inout WireFieldWriter) throws {
        try members.write("received", received)
        try members.write("answered", answered)
    }
}
