package import TandemBroker

/// A message in which a worker of the client packages stores the value of a job.
package struct JobResult: Sendable {
    /// The attribute with which a job asks for a result.
    package static let requestAttribute: String = "tandem-result"

    package let queue: ExactText
    package let job: UInt64

    /// Nil unless the message expires, and goes from `QUEUE` to `QUEUE.results.ID`.
    package init?(_ draft: Draft) {
        guard draft.expires != nil, draft.deliver == nil else { return nil }
        let prefix = "\(draft.sender).results.".utf8
        guard draft.recipient.utf8.starts(with: prefix) else { return nil }
        let id = String(decoding: draft.recipient.utf8.dropFirst(prefix.count), as: UTF8.self)
        guard let job = UInt64(id), String(job) == id else { return nil }
        queue = ExactText(draft.sender)
        self.job = job
    }
}
