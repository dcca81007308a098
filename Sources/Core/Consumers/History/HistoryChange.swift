package import TandemBroker
import TandemCoding

/// A change of the `JobHistory`.
package enum HistoryChange: Hashable, Sendable {
    /// Gives the consumer an `ExitList`. `lastIndex` is the end of the log, from where `JobLinks` is complete.
    case begin(ExactText, unknownThrough: UInt64, lastIndex: UInt64)
    case exit(ExactText, [UInt64], JobOutcome)
    /// A message of the same batch continues the job that its sender knows by another id.
    case link(UInt64, job: UInt64)
    /// The detail of a nack. It has a record of its own, and the state keeps only that record's index.
    case detail(ExactText, [UInt64], String)
    case watchCopy(MovedCopy)
    case forgetCopy(UInt64)
    /// Sets the consumer's `HiddenReplays`. Since format 7.
    case hide(ExactText, [UInt64])

    /// The numbers are stored on disk: never change or reuse one.
    fileprivate enum Tag: UInt8 {
        case begin = 1
        case exit = 2
        case link = 3
        case detail = 4
        case watchCopy = 5
        case forgetCopy = 6
        case hide = 7
    }
}

extension [UInt8] {
    mutating func append(history change: HistoryChange) {
        func begin(_ tag: HistoryChange.Tag, _ name: ExactText? = nil, numbers: [UInt64] = []) {
            append(tag.rawValue)
            if let name { append(name: name) }
            for number in numbers { append(littleEndian: number) }
        }
        switch change {
        case .begin(let name, let unknown, let lastIndex): begin(.begin, name, numbers: [unknown, lastIndex])
        case .exit(let name, let ids, let outcome):
            begin(.exit, name)
            append(ids: ids)
            append(outcome.rawValue)
        case .link(let id, let job): begin(.link, numbers: [id, job])
        case .detail(let name, let ids, let text):
            begin(.detail, name)
            append(ids: ids)
            append(text, lengthBytes: 2)
        case .watchCopy(let moved):
            begin(.watchCopy)
            append(moved: moved)
        case .forgetCopy(let id): begin(.forgetCopy, numbers: [id])
        case .hide(let name, let ids):
            begin(.hide, name)
            append(ids: ids)
        }
    }
}

extension ByteReader {
    mutating func historyChange() throws(ByteCodingError) -> HistoryChange {
        switch try tag(HistoryChange.Tag.self) {
        case .begin: try .begin(name(), unknownThrough: id(), lastIndex: id())
        case .exit: try .exit(name(), ids(), tag(JobOutcome.self))
        case .link: try .link(id(), job: id())
        case .detail: try .detail(name(), ids(), text(lengthBytes: 2))
        case .watchCopy: try .watchCopy(movedCopy())
        case .forgetCopy: try .forgetCopy(id())
        case .hide: try .hide(name(), ids())
        }
    }
}
