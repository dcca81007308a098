import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
import TandemSecurity
import TandemSharedAPI

/// The routes of messages. `MessageHandler` serves them; this adds what needs a cluster: schedules, reads of a
/// consumer and a witness's streams.
struct ClientHandler: RouteHandler {
    let node: NodeContext

    func send(_ call: RoutedRequest) throws(Problem) { try messages.send(call, scheduler: ScheduleHandler(node: node)) }

    func receive(_ call: RoutedRequest) throws(Problem) {
        let request = call.exchange.request
        // Stream to a forwarding witness only if it supports chunks. Earlier releases can only relay a page.
        var read = try messages.parse(call, mayStream: !request.isForwarded || request.header(.acceptsChunks) != nil)
        if let name = try consumer(of: &read, for: call) { return try receive(read, of: name, for: call) }
        try messages.authorize(&read, of: call)
        guard let format = read.format else { return serve(read) }
        let status = replica.status
        let lacksNewMessages = status.kind == .witness || (status.stall?.isBlocked == false && !request.isForwarded)
        guard lacksNewMessages else { return serve(read) }
        guard !status.historyDiffers else { return read.exchange.refuse(.historyDiffers) }
        guard read.selection.via != nil else {
            return forwardChunks(after: read.resumed, as: format, to: read.exchange)
        }
        replica.awaitPrimary(otherThan: nil, within: configuration.hold) { [read] primary in
            guard let primary else { return format.respond(to: read.exchange, at: read.resumed).finish() }
            relayLink(read, as: format, from: primary)
        }
    }

    func serve(_ read: MessageRead) {
        guard let format = read.format, read.exchange.request.isForwarded else { return messages.serve(read) }
        messages.findStart(of: read, as: format) { sendChunk(of: read, as: format, from: $0) }
    }

    func listConversations(_ call: RoutedRequest) throws(Problem) {
        try messages.listConversations(call, from: replica)
    }
}
