import Synchronization
import TandemBroker
import TandemMessageQueries
import TandemThreads

/// Pages with `order=desc`.
extension MailboxScanner {
    /// Starts at the mailbox's last message. NATS has an index for that, so later messages of others cost nothing.
    func beginBackward(_ scan: Scan, in sequences: ClosedRange<UInt64>) {
        let before = scan.stream.knownInfo
        scan.stream.lastMessage(of: scan.mailbox.subject) { [self] reply in
            let last: StoredMessage?
            do throws(ReadFailure) { last = try reply.get() } catch { return finish(scan, .failure(error)) }
            let search = BackwardSearch(sequences, last: last)
            // A leader that returns a message has applied all earlier ones.
            if let last, last.sequence >= sequences.upperBound { return advance(search, of: scan) }
            confirmAbsence(through: sequences.upperBound, in: scan, before: before) { [self] _ in
                advance(search, of: scan)
            }
        }
    }

    /// - Parameter hasProgress: whether the page has passed a message. It must not end before that, or the next page
    ///   could repeat the same requests forever.
    private func advance(_ search: BackwardSearch, of scan: Scan, hasProgress: Bool = false) {
        var search = search
        var hasProgress = hasProgress
        while let ids = scan.remainingIDs {
            switch search.next() {
            case .done: scan.skip(to: ids.lowerBound)
            case .message(let stored):
                add(stored, within: ids, to: scan)
                hasProgress = true
            case .request(let sequence):
                scan.skip(to: scan.mailbox.partition.id(of: search.end))
                guard !hasProgress || mayContinue(scan) else { return finish(scan) }
                return request(from: sequence, for: search, of: scan, hasProgress: hasProgress)
            }
        }
        finish(scan)
    }

    private func request(from sequence: UInt64, for search: BackwardSearch, of scan: Scan, hasProgress: Bool) {
        let before = scan.stream.knownInfo
        scan.stream.message(sequence, orNextOf: scan.mailbox.subject) { [self] reply in
            let stored: StoredMessage?
            do throws(ReadFailure) { stored = try reply.get() } catch { return finish(scan, .failure(error)) }
            @Sendable func accept() {
                var search = search
                search.record(stored, from: sequence)
                advance(search, of: scan, hasProgress: hasProgress)
            }
            guard stored == nil else { return accept() }
            confirmAbsence(through: search.end - 1, in: scan, before: before) { _ in accept() }
        }
    }
}
