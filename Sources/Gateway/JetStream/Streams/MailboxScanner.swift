import Dispatch
import Logging
import Synchronization
import TandemBroker
import TandemMessageQueries
import TandemThreads

/// Reads pages of a recipient's messages from the stream's leader.
///
/// The leader returns one message per request: the recipient's first from a given sequence number. While those
/// messages are close together, a round trip of an ascending page asks from several consecutive numbers at once.
final class MailboxScanner: Sendable {
    private typealias Reply = Result<StoredMessage?, ReadFailure>

    /// After this time, a page ends early with `more` set.
    private static let timeMax = Duration.seconds(1)
    /// Pages also end early while all unfinished pages together hold this many bytes.
    private static let heldBytesMax = 64 << 20

    /// The maximum number of requests in one round trip.
    private static let widthMax = 16

    private let logger: Logger
    private let heldBytes = Atomic(0)

    init(logger: Logger) { self.logger = logger }

    /// Holds a page between round trips, so that adding a message does not copy the others.
    final class Scan: Sendable {
        let query: MessageQuery
        let mailbox: Mailbox
        let stream: StreamReader
        let page: Mutex<(builder: PageBuilder, bytes: Int)>
        let end = MonotonicInstant.now + MailboxScanner.timeMax
        let completion: StreamReader.Completion<QueryResult>

        init(
            _ query: MessageQuery,
            _ mailbox: Mailbox,
            _ stream: StreamReader,
            _ completion: @escaping StreamReader.Completion<QueryResult>
        ) {
            self.query = query
            self.mailbox = mailbox
            self.stream = stream
            self.completion = completion
            page = Mutex((PageBuilder(query: query, now: .wallClock), 0))
        }

        /// The ids that are not checked yet; nil once the page is complete.
        var remainingIDs: ClosedRange<UInt64>? { page.withLock { $0.builder.isDone ? nil : $0.builder.remaining } }

        func skip(to id: UInt64) { page.withLock { $0.builder.skip(to: id) } }
    }

    func scan(
        _ query: MessageQuery,
        of mailbox: Mailbox,
        from stream: StreamReader,
        completion: @escaping StreamReader.Completion<QueryResult>
    ) {
        step(Scan(query, mailbox, stream, completion))
    }

    /// - Parameter outcome: the stream's state after the last read, if it is known already.
    func finish(_ scan: Scan, _ outcome: Result<StreamInfo, ReadFailure>? = nil) {
        let query = scan.query
        guard query.after < query.through else {
            return scan.completion(.success(scan.page.withLock { $0.builder.page }))
        }
        // Check the stream's state afterwards, because NATS silently skips messages that were deleted during the scan.
        guard let outcome else { return scan.stream.info { [self] in finish(scan, $0) } }
        let (builder, bytes) = scan.page.withLock { $0 }
        heldBytes.subtract(bytes, ordering: .relaxed)
        let deleted = outcome.map { scan.mailbox.partition.id(of: $0.state.deletedThrough) }
        scan.completion(deleted.map { builder.page.reporting(deletedThrough: $0, for: query) })
    }

    private func step(_ scan: Scan, width: Int = 1) {
        guard let ids = scan.remainingIDs else { return finish(scan) }
        let partition = scan.mailbox.partition
        let next = partition.sequence(through: ids.lowerBound - 1) + 1
        guard partition.id(of: next) <= ids.upperBound else {
            scan.skip(to: scan.query.order == .ascending ? ids.upperBound : ids.lowerBound)
            return finish(scan)
        }
        let last = partition.sequence(through: ids.upperBound)
        guard scan.query.order == .ascending else { return beginBackward(scan, in: next...last) }
        let empty = scan.stream.proofs.withLock { $0.quiet.emptyRange(of: scan.mailbox.subject) }
        if let empty, empty.contains(next) {
            scan.skip(to: partition.id(of: empty.upperBound))
            return step(scan)
        }
        let before = scan.stream.knownInfo
        // One message beyond the limit tells whether there are more.
        let wanted = scan.query.limit - scan.page.withLock { $0.builder.ids.count }
        let count = Int(min(UInt64(min(width - 1, wanted)), last - next)) + 1
        let replies = Collector<Reply>(count: count) { [self] replies in
            add((0..<count).compactMap { replies[$0] }, from: next, to: scan, before: before)
        }
        for index in 0..<count {
            scan.stream.unconfirmedMessage(from: next + UInt64(index), of: scan.mailbox.subject) {
                replies.add($0, at: index)
            }
        }
    }

    /// - Parameter replies: for consecutive sequence numbers from `first` on.
    private func add(_ replies: [Reply], from first: UInt64, to scan: Scan, before: StreamInfo?) {
        var next = first
        var smallMessages = 0
        // Use a reply only if it continues exactly where the previous message ended. The others repeat a message.
        for (sequence, reply) in zip(first..., replies) where sequence == next {
            guard let ids = scan.remainingIDs else { break }
            switch reply {
            case .failure(let failure): return finish(scan, .failure(failure))
            case .success(nil): return confirm(from: sequence, through: ids.upperBound, in: scan, before: before)
            case .success(let stored?):
                add(stored, within: ids, to: scan)
                next = max(sequence, stored.sequence) + 1
                if stored.data.count < LargeReplyLimit.largeBytes { smallMessages += 1 }
            }
        }
        let isDense = 3 * UInt64(smallMessages) >= next - first
        proceed(scan, width: isDense ? min(4 * replies.count, Self.widthMax) : 1)
    }

    /// Ends the page at `id` if the mailbox has no message from this sequence number on. Otherwise, the page continues.
    private func confirm(from sequence: UInt64, through id: UInt64, in scan: Scan, before: StreamInfo?) {
        let receive: @Sendable (Reply) -> Void = { [self] reply in
            guard case .success(nil) = reply else { return add([reply], from: sequence, to: scan, before: before) }
            confirmEnd(of: scan, from: sequence, at: id, before: before)
        }
        // If the page has a message, NATS has just loaded the file with the mailbox's last one.
        if scan.page.withLock({ $0.builder.ids.isEmpty }) {
            let last = scan.mailbox.partition.sequence(through: id)
            scan.stream.confirmIdle(from: sequence, through: last, of: scan.mailbox.subject, completion: receive)
        } else {
            scan.stream.confirmNone(from: sequence, of: scan.mailbox.subject, completion: receive)
        }
    }

    private func proceed(_ scan: Scan, width: Int = 1) {
        if mayContinue(scan) { step(scan, width: width) } else { finish(scan) }
    }

    func mayContinue(_ scan: Scan) -> Bool { .now < scan.end && heldBytes.load(ordering: .relaxed) < Self.heldBytesMax }

    private func confirmEnd(of scan: Scan, from sequence: UInt64, at id: UInt64, before: StreamInfo?) {
        let last = scan.mailbox.partition.sequence(through: id)
        confirmAbsence(through: last, in: scan, before: before) { [self] info in
            if sequence <= last {
                scan.stream.proofs.withLock { $0.quiet.record(sequence...last, for: scan.mailbox.subject) }
            }
            scan.skip(to: id)
            finish(scan, .success(info))
        }
    }

    /// A new leader reports unapplied messages as missing, so "not found" is trusted only from a leader that is known
    /// to have everything up to `last`. Otherwise, the scan reads its remaining ids again.
    ///
    /// - Parameter before: the stream's state before the request that found nothing.
    func confirmAbsence(
        through last: UInt64,
        in scan: Scan,
        before: StreamInfo?,
        then confirmed: @escaping @Sendable (StreamInfo) -> Void
    ) {
        scan.stream.info { [self] result in
            guard case .success(let after) = result else { return finish(scan, result) }
            if let before, before.leader == after.leader, before.created == after.created,
                before.state.lastSeq >= last
            {
                return confirmed(after)
            }
            let pause = after.state.lastSeq < last ? NATSClient.retryPause : .seconds(0)
            DispatchQueue.global().asyncAfter(deadline: .now() + pause) { [self] in proceed(scan) }
        }
    }

    func add(_ stored: StoredMessage, within ids: ClosedRange<UInt64>, to scan: Scan) {
        let partition = scan.mailbox.partition
        let id = partition.id(of: stored.sequence)
        guard ids.contains(id) else { return scan.skip(to: ids.upperBound) }
        let message = stored.message(in: partition)
        if message == nil { logger.logInvalidMessage(stored.sequence, in: partition) }
        scan.page.withLock { page in
            guard let message, page.builder.wants(message) else { return page.builder.skip(to: id) }
            page.builder.take(message)
            page.bytes += stored.data.count
            heldBytes.add(stored.data.count, ordering: .relaxed)
        }
    }
}

extension QueryResult {
    /// If the query starts among deleted messages, the page reports the gap and starts after it. A descending
    /// page ends there instead.
    fileprivate func reporting(deletedThrough deleted: UInt64, for query: MessageQuery) -> QueryResult {
        guard deleted > query.after else { return self }
        let kept = messages.filter { $0.id > deleted }
        guard query.order == .ascending else {
            guard scannedThrough <= deleted + 1 else { return self }
            return QueryResult(messages: kept, more: false, scannedThrough: query.after + 1, forgottenThrough: deleted)
        }
        let through = max(scannedThrough, min(deleted, query.through))
        return QueryResult(
            messages: kept,
            more: through < query.through,
            scannedThrough: through,
            forgottenThrough: deleted
        )
    }
}

extension Logger {
    func logInvalidMessage(_ sequence: UInt64, in partition: Partition) {
        let place: Metadata = ["stream": "\(partition.stream)", "sequence": "\(sequence)"]
        warning("skipped an invalid message that another NATS client published", metadata: place)
    }
}
