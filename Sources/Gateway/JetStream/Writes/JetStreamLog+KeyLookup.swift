import TandemThreads

extension JetStreamLog {
    /// What became of earlier attempts with a publication's key.
    enum Original {
        /// The sequence number is that of the last message.
        case stored(last: UInt64)
        case absent
        case unanswered
    }

    /// Looks up the publication's key without storing anything.
    func findOriginal(of publication: Publication) async -> Original {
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
}
