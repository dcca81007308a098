import Dispatch
package import TandemBroker
package import TandemMessageQueries
package import TandemSharedAPI
import TandemThreads

extension JetStreamLog {
    /// The followers of an idle stream respond to one heartbeat a second.
    private static let majorityWait: Duration = .seconds(2)

    package func beginRead(_ read: LogRead, completion: @escaping @Sendable (Result<LogView, ReadFailure>) -> Void) {
        if let reason = unusability { return completion(.failure(.unavailable(reason))) }
        switch read.target {
        case .list(let selection):
            let after: UInt64? = if case .after(let id) = selection.start { id } else { nil }
            view(of: stream(for: selection.filter), reaching: after, since: read.begun, waiting: hold, completion)
        case .stream(let filter, let after):
            view(of: stream(for: filter), reaching: after, since: read.begun, waiting: hold, completion)
        case .message(let id, _, let acceptsStale):
            guard let stream = stream(holding: id) else {
                return completion(
                    .success(LogView(through: 0, consistency: .prefix, forgottenThrough: 0, firstID: nil))
                )
            }
            let known = stream.knownInfo.map { LogView($0, of: stream.partition) }
            if acceptsStale, let known, id <= known.through { return completion(.success(known)) }
            view(of: stream, reaching: id, since: read.begun, waiting: .zero, completion)
        }
    }

    /// Determines the readable end of the stream.
    ///
    /// An id beyond the end counts as lost, so the end must then come from a leader that a majority has followed since
    /// the read began. A deposed leader lacks the messages of its successor.
    ///
    /// - Parameter wait: the time for a new leader to apply the message with that id.
    private func view(
        of stream: StreamReader,
        reaching id: UInt64?,
        since begun: MonotonicInstant,
        waiting wait: Duration,
        _ completion: @escaping StreamReader.Completion<LogView>
    ) {
        let elapsed: Duration = .now - begun
        stream.info { [self] result in
            let found = result.map { LogView($0, of: stream.partition) }
            guard let id, case .success(let info) = result, id > stream.partition.id(of: info.state.lastSeq) else {
                return completion(found)
            }
            if elapsed >= wait, info.hasHeardMajority(within: elapsed) { return completion(found) }
            guard elapsed < max(hold, Self.majorityWait) else {
                let reason = "The leader of \(stream.partition.stream) has no majority. Retry, or use another gateway."
                return completion(.failure(.unavailable(reason)))
            }
            DispatchQueue.global().asyncAfter(deadline: .now() + NATSClient.retryPause) { [self] in
                view(of: stream, reaching: id, since: begun, waiting: wait, completion)
            }
        }
    }

    package func message(id: UInt64, completion: @escaping @Sendable (Result<Message?, ReadFailure>) -> Void) {
        guard let stream = stream(holding: id) else { return completion(.success(nil)) }
        stream.message(stream.partition.sequence(through: id)) { result in
            completion(
                result.flatMap { stored in
                    guard stored?.due == nil, let message = stored?.message(in: stream.partition) else {
                        return .success(nil)
                    }
                    guard message.hasExpired(at: .wallClock) else { return .success(message) }
                    return .failure(.expired(sender: message.sender, recipient: message.recipient))
                }
            )
        }
    }

    package func page(_ query: MessageQuery, completion: @escaping @Sendable (Result<QueryResult, ReadFailure>) -> Void)
    {
        let mailbox = Mailbox(of: recipient(of: query.filter), partitions: streams.count)
        scanner.scan(query, of: mailbox, from: streams[mailbox.partition.number], completion: completion)
    }

    /// Finds the position of a time by binary search, whose reads notice a file that NATS can't load.
    package func place(
        before moment: Timestamp,
        through index: UInt64,
        completion: @escaping @Sendable (Result<UInt64, ReadFailure>) -> Void
    ) {
        guard let stream = stream(holding: index) else { return completion(.success(0)) }
        let last = stream.partition.sequence(through: index)
        search(stream, for: moment, in: min(stream.knownInfo?.state.deletedThrough ?? 0, last)...last, completion)
    }

    /// - Parameter range: contains the last sequence number before `moment`.
    func search(
        _ stream: StreamReader,
        for moment: Timestamp,
        in range: ClosedRange<UInt64>,
        _ completion: @escaping StreamReader.Completion<UInt64>
    ) {
        let (low, high) = (range.lowerBound, range.upperBound)
        guard low < high else { return completion(.success(stream.partition.id(of: low))) }
        let middle = low + (high - low + 1) / 2
        stream.message(middle, orNextOf: StreamReader.anySubject) { [self] result in
            switch result {
            case .failure(let failure): completion(.failure(failure))
            case .success(let found?) where found.stamp.timestamp < moment:
                search(stream, for: moment, in: min(max(found.sequence, middle), high)...high, completion)
            case .success: search(stream, for: moment, in: low...middle - 1, completion)
            }
        }
    }

    package func subscribe(to filter: MessageFilter, _ receive: @escaping @Sendable (FeedEvent) -> Void)
        -> MessageSubscription
    {
        feeds.subscribe(to: filter, of: recipient(of: filter), receive)
    }

    private func recipient(of filter: MessageFilter) -> String {
        guard let recipient = filter.recipient else {
            preconditionFailure("the gateway accepts no read without a recipient")
        }
        return recipient.text
    }

    private func stream(for filter: MessageFilter) -> StreamReader {
        streams[Mailbox(of: recipient(of: filter), partitions: streams.count).partition.number]
    }

    /// Nil if no message can have this id.
    private func stream(holding id: UInt64) -> StreamReader? {
        let partition = Partition(holding: id)
        return partition.number < streams.count && partition.sequence(through: id) > 0 ? streams[partition.number] : nil
    }
}

extension LogView {
    fileprivate init(_ info: StreamInfo, of partition: Partition) {
        let state = info.state
        self.init(
            through: partition.id(of: state.lastSeq),
            consistency: .prefix,
            forgottenThrough: partition.id(of: state.deletedThrough),
            // Clients resume from this id after a gap, so an emptied stream reports that of its next message.
            firstID: state.lastSeq > 0 ? partition.id(of: state.firstSeq) : nil
        )
    }
}
