import ArgumentParser
import FoundationEssentials
import TandemClient
import TandemCommandSupport

// Explains a period that can't have any messages.
extension Receive {
    private static let emptyPeriod = "The period is empty, because --since is not before --until."

    func requirePeriod() throws {
        switch (since, until) {
        case (.ago(let start), .ago(let end)) where start <= end:
            throw ValidationError("\(Self.emptyPeriod) An age counts back from now, so give --since the greater one.")
        case (.at(let start), .at(let end)) where start == end:
            throw ValidationError("\(Self.emptyPeriod) For a whole day, give --until the next date.")
        case (.at(let start), .at(let end)) where start > end:
            throw ValidationError("\(Self.emptyPeriod) Give --since the earlier time.")
        default: break
        }
    }

    /// A time and an age get only a warning, because the cluster's clock decides, and it may differ from this one.
    func warnAboutPeriod() {
        let now = Timestamp(Date())
        guard let start = since?.resolved(at: now), let end = until?.resolved(at: now), start >= end else { return }
        StandardError.write("Warning: \(Self.emptyPeriod) It starts at \(start), and ends at \(end).")
    }
}
