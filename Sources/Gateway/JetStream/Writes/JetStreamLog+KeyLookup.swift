import TandemThreads

extension JetStreamLog {
    /// What became of earlier attempts with a publication's key.
    enum Original {
        /// The sequence number is that of the last message.
        case stored(last: UInt64)
        case absent
        /// The server is too old to tell.
        case unsupported
        case unanswered
    }

    /// Looks up the publication's key without storing anything.
    func findOriginal(of publication: Publication) async -> Original {
        let stream = streams[publication.partition.number]
        // An older server would block the key of a lookup for the whole `duplicate_window`.
        guard stream.latestInfo?.config.isUpgradable == true else { return await findLatest(publication, in: stream) }
        let lookup = publication.keyLookup
        let reply: PublishReply? = await withCheckedContinuation { continuation in
            let deadline = publication.begun + requestTimeout
            client.request(lookup.subject, lookup.data, headers: lookup.headers, after: [], until: deadline) {
                continuation.resume(returning: (try? $0.get()).map(PublishReply.init))
            }
        }
        switch reply {
        case .stored(let sequence, _)?: return .stored(last: sequence)
        case .failed(let error?)? where error.errCode == Rejection.wrongLastSequence: return .absent
        default: return .unanswered
        }
    }

    /// Checks the recipient's latest message. It is the likeliest original, because a full partition takes no others.
    private func findLatest(_ publication: Publication, in stream: StreamReader) async -> Original {
        let latest: StoredMessage?
        do { latest = try await stream.lastMessage(of: publication.mailboxes[0].subject) } catch { return .unanswered }
        guard let latest else { return .absent }
        return latest.key == publication.key ? .stored(last: latest.sequence) : .unsupported
    }
}
