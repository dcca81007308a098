import Consumers
import HTTPAPI
import HTTPServer
import HTTPTypes
import Logging
import MessageQueries
import Messaging
import Node
import Raft

/// Handles client requests. `MessageHandler` serves messages; this adds what needs a cluster: consumers, schedules,
/// backups and a witness's streams. It is a class because each request retains it until the response.
final class ClientHandler: Sendable {
    let configuration: APIConfiguration
    let replica: any ReplicaService
    let relay: Relay
    let lifecycle: Lifecycle
    let authorizer: Authorizer?
    let activity: ConsumerActivity
    let leaseReturn: LeaseReturn
    let log: ReplicaLog
    let messages: MessageHandler
    let unverifiedRate: UnverifiedRate = UnverifiedRate()
    let progressMeter: ShareMeter = ShareMeter { $0.progressBytes(inside: $1) }
    let sentKeyMeter: ShareMeter = ShareMeter { $0.sentKeyBytes(inside: $1) }
    let copyMeter = CopyMeter()
    let scheduleSample: ScheduleSample = ScheduleSample()

    init(
        relay: Relay,
        lifecycle: Lifecycle,
        origins: OriginPolicy,
        authorizer: Authorizer?,
        activity: ConsumerActivity,
        logger: Logger
    ) {
        configuration = relay.configuration
        replica = relay.replica
        self.relay = relay
        self.lifecycle = lifecycle
        self.authorizer = authorizer
        self.activity = activity
        leaseReturn = LeaseReturn(relay: relay, logger: logger)
        log = ReplicaLog(relay: relay, lifecycle: lifecycle)
        messages = MessageHandler(
            configuration: configuration,
            log: log,
            origins: origins,
            authorizer: authorizer,
            logger: logger
        )
    }

    func send(_ call: RoutedRequest) throws(Problem) { try messages.send(call, scheduler: self) }

    func receive(_ call: RoutedRequest) throws(Problem) {
        let request = call.exchange.request
        // Stream to a forwarding witness only if it supports chunks. Earlier releases can only relay a page.
        var read = try messages.parse(call, mayStream: !request.isForwarded || request.header(.acceptsChunks) != nil)
        if let name = try MessageFilter.party("consumer", call.query) { return try receive(read, of: name, for: call) }
        try messages.authorize(&read, of: call)
        guard let format = read.format, replica.status.kind == .witness else { return serve(read) }
        guard !replica.status.historyDiffers else { return read.exchange.refuse(.historyDiffers) }
        forwardChunks(after: read.resumed, as: format, to: read.exchange)
    }

    func serve(_ read: MessageRead) {
        guard let format = read.format, read.exchange.request.isForwarded else { return messages.serve(read) }
        messages.findStart(of: read, as: format) { [self] in sendChunk(of: read, as: format, from: $0) }
    }

    func requireSameHistory() throws(Problem) { if replica.status.historyDiffers { throw .historyDiffers } }

    func refuse(_ exchange: any Responder, _ failure: ReadFailure) {
        messages.refuse(exchange, failure, firstID: replica.status.firstID)
    }
}
