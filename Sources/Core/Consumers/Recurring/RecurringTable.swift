import Coding
package import Messaging

/// The limits on recurring messages, which the state stores in full.
package enum RecurringLimits {
    /// The limit that a new or larger recurring message would exceed.
    package enum Share: Hashable, Sendable { case cluster, issuer, subject }

    package static let contentBytesMax: Int = 64 << 10
    package static let countMax: Int = 10_000
    package static let bytesMax: Int = 16 << 20
    /// The share of each subject of an application. The operator's tokens have none, unless they are confined.
    package static let subjectCountMax: Int = 100
    package static let subjectBytesMax: Int = 256 << 10
}

/// The recurring messages by name.
package struct RecurringTable: Sendable {
    private struct Usage {
        var count: Int = 0
        var bytes: Int = 0
    }

    private var entries = SortedMap<ExactText, Recurring>()
    /// The usage of each issuer and of each of its subjects.
    private var usage = SortedMap<ExactText, Usage>()
    private var entryBytes: Int = 0

    var encodedSize: Int { isEmpty ? 0 : 4 + entryBytes }
    package var count: Int { entries.count }
    package var isEmpty: Bool { entries.isEmpty }

    package subscript(name: ExactText) -> Recurring? { entries[name] }

    /// The recurring messages in the byte order of their names.
    package func all(after name: ExactText? = nil) -> some Sequence<Recurring> {
        entries.elements(after: name).lazy.map { $0.value }
    }

    mutating func apply(_ change: RecurringChange) {
        switch change {
        case .define(let recurring):
            if let previous = entries.set(recurring.name, recurring) { account(for: previous, sign: -1) }
            account(for: recurring, sign: 1)
        case .remove(let name): if let previous = entries.remove(name) { account(for: previous, sign: -1) }
        case .advance(let name, let progress):
            guard var recurring = entries[name] else { return }
            recurring.progress = progress
            entries.set(name, recurring)
        }
    }

    private mutating func account(for recurring: Recurring, sign: Int) {
        let bytes: Int = sign * recurring.encodedSize
        entryBytes += bytes
        guard let creator = recurring.definition.creator else { return }
        for key in [creator.issuerKey, creator.subjectKey] {
            let old: Usage = usage[key] ?? Usage()
            let new = Usage(count: old.count + sign, bytes: old.bytes + bytes)
            if new.count > 0 { usage.set(key, new) } else { usage.remove(key) }
        }
    }

    /// The limit that defining this recurring message would exceed. A change that uses no more space is always allowed.
    func exceededShare(by recurring: Recurring, isConfined: Bool) -> RecurringLimits.Share? {
        var changed: RecurringTable = self
        changed.apply(.define(recurring))
        let free = Usage(
            count: RecurringLimits.countMax - changed.count,
            bytes: RecurringLimits.bytesMax - changed.encodedSize
        )
        guard free.count >= 0, free.bytes >= 0 else { return .cluster }
        guard let creator = recurring.definition.creator, isConfined || creator.issuer != Issuer.builtIn else {
            return nil
        }
        func exceeds(_ key: ExactText, count: Int, bytes: Int) -> Bool {
            let (old, new) = (usage[key] ?? Usage(), changed.usage[key] ?? Usage())
            return new.count > max(old.count, count) || new.bytes > max(old.bytes, bytes)
        }
        if exceeds(creator.subjectKey, count: RecurringLimits.subjectCountMax, bytes: RecurringLimits.subjectBytesMax) {
            return .subject
        }
        // An application may use four times what stays free, so it always leaves space for others.
        return exceeds(creator.issuerKey, count: 4 * free.count, bytes: 4 * free.bytes) ? .issuer : nil
    }
}

extension Recurring.Creator {
    fileprivate var issuerKey: ExactText { ExactText(issuer) }
    /// No issuer has a slash in its name.
    fileprivate var subjectKey: ExactText { ExactText("\(issuer)/\(subject.text)") }
}
