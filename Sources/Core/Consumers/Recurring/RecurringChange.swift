package import TandemBroker
import TandemCoding
import TandemCron

/// A decision about a recurring message. Since format 4.
package enum RecurringChange: Hashable, Sendable {
    case define(Recurring)
    /// Also precedes a `define` that replaces the message or its creator, to tell compaction that there is something
    /// to erase.
    case remove(ExactText)
    /// If `last` changes, the same batch stores that occurrence.
    case advance(ExactText, Recurring.Progress)

    /// The numbers are stored on disk: never change or reuse one.
    fileprivate enum Tag: UInt8 {
        case define = 1
        case remove = 2
        case advance = 3
    }

    var name: ExactText {
        switch self {
        case .define(let recurring): recurring.name
        case .remove(let name), .advance(let name, _): name
        }
    }
}

// The encoding, in the terms of `FieldCoding`:
//
//     recurring   name │ progress │ interval, or 0 │ cron │ zone │ issuer, or empty │ subject │ issued (8) │ payload
//     progress    state (1) │ next │ last, or 0
//     payload     length (4) │ bytes

extension Recurring {
    package var encodedSize: Int {
        texts.reduce(41 + name.text.utf8.count + definition.payload.count) { $0 + $1.utf8.count }
    }

    /// The cron expression, the zone, the issuer and the subject.
    fileprivate var texts: [String] {
        let creator = [definition.creator?.issuer ?? "", definition.creator?.subject.text ?? ""]
        guard case .cron(let expression, let zone) = definition.timetable else { return ["", ""] + creator }
        return [expression.text, zone] + creator
    }
}

extension [UInt8] {
    mutating func append(change: RecurringChange) {
        switch change {
        case .define(let recurring):
            append(RecurringChange.Tag.define.rawValue)
            append(recurring: recurring)
        case .remove(let name):
            append(RecurringChange.Tag.remove.rawValue)
            append(name: name)
        case .advance(let name, let progress):
            append(RecurringChange.Tag.advance.rawValue)
            append(name: name)
            append(progress: progress)
        }
    }

    mutating func append(recurring: Recurring) {
        let definition = recurring.definition
        let interval: Duration = if case .every(let interval) = definition.timetable { interval } else { .zero }
        append(name: recurring.name)
        append(progress: recurring.progress)
        append(duration: interval)
        for text in recurring.texts { append(text, lengthBytes: 2) }
        append(littleEndian: definition.creator?.issuedAt ?? 0)
        append(littleEndian: UInt32(definition.payload.count))
        self += definition.payload
    }

    private mutating func append(progress: Recurring.Progress) {
        append(progress.state.rawValue)
        append(time: progress.next)
        append(time: progress.last)
    }
}

extension ByteReader {
    mutating func recurringChange() throws(ByteCodingError) -> RecurringChange {
        switch try tag(RecurringChange.Tag.self) {
        case .define: try .define(recurring())
        case .remove: try .remove(name())
        case .advance: try .advance(name(), progress())
        }
    }

    mutating func recurring() throws(ByteCodingError) -> Recurring {
        let (own, progress, timetable) = try (name(), progress(), timetable())
        let creator = try Creator(issuer: name().text, subject: name().text, issuedAt: id())
        let payload = Array(try take(Int(try number(bytes: 4))))
        let definition = try Recurring.Definition(
            payload: payload,
            timetable: timetable,
            creator: creator.issuer.isEmpty ? nil : creator
        )
        return Recurring(name: own, definition: definition, progress: progress)
    }

    private mutating func timetable() throws(ByteCodingError) -> Timetable {
        let (milliseconds, cron, zone) = try (number(bytes: 6), name().text, name().text)
        guard milliseconds == 0 else { return .every(.milliseconds(milliseconds)) }
        do {
            return .cron(try CronExpression(cron), zone: zone)
        } catch {
            throw ByteCodingError("the cron expression \(cron.excerpt) requires a newer release")
        }
    }

    private mutating func progress() throws(ByteCodingError) -> Recurring.Progress {
        let (state, next, last) = try (tag(Recurring.State.self), time(), time())
        return Recurring.Progress(state: state, next: next, last: last.millisecondsSinceEpoch > 0 ? last : nil)
    }
}
