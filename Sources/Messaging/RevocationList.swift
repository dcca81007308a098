import Coding

/// Invalidates the tokens that a subject has been issued so far, or all tokens of an issuer forever.
package struct Revocation: Hashable, Sendable {
    package var issuer: String
    package var subject: ExactText?
    /// The second of the revocation, since 1970.
    package var through: UInt64

    package init(issuer: String, subject: String?, through: UInt64) {
        (self.issuer, self.subject, self.through) = (issuer, subject.map { ExactText($0) }, through)
    }

    /// Whether all affected tokens expired more than an hour ago.
    package func isObsolete(at now: UInt64) -> Bool {
        subject != nil && issuer != Issuer.builtIn && now > through && now - through > Issuer.lifetimeMax + 3600
    }
}

/// The revocations in force. Adding one twice has no effect.
package struct RevocationList: Hashable, Sendable {
    /// In a deterministic order, which the encoding needs.
    package private(set) var entries: [Revocation] = []
    /// Indexes into `entries`, by issuer and subject.
    private var positions: [String: [ExactText?: Int]] = [:]
    /// The hour since 1970 in which obsolete entries were last removed.
    private var prunedHour: UInt64 = 0

    package static let subjectsMax = 100_000

    package init() {}

    package func revokes(issuer: String, subject: String, issuedAt: UInt64) -> Bool {
        guard let subjects = positions[issuer] else { return false }
        if subjects[nil] != nil { return true }
        return subjects[ExactText(subject)].map { issuedAt <= entries[$0].through } ?? false
    }

    /// Whether the issuer stays within `limit` revoked subjects. Revoking the issuer itself is always possible.
    package func hasCapacity(for new: Revocation, limit: Int = subjectsMax) -> Bool {
        guard new.subject != nil, let subjects = positions[new.issuer], subjects.count >= limit,
            subjects[new.subject] == nil
        else { return true }
        return subjects.values.count { !entries[$0].isObsolete(at: new.through) } < limit
    }

    /// The time in the revocation also drives pruning, so that every node prunes the same entries.
    package mutating func add(_ revocation: Revocation) {
        if revocation.through / 3600 != prunedHour {
            prunedHour = revocation.through / 3600
            let current = entries.filter { !$0.isObsolete(at: revocation.through) }
            if current.count < entries.count {
                (entries, positions) = ([], [:])
                for entry in current { insert(entry) }
            }
        }
        insert(revocation)
    }

    private mutating func insert(_ revocation: Revocation) {
        if let position = positions[revocation.issuer]?[revocation.subject] {
            entries[position].through = max(entries[position].through, revocation.through)
        } else {
            positions[revocation.issuer, default: [:]][revocation.subject] = entries.count
            entries.append(revocation)
        }
    }
}

/// Part of the disk and wire formats, since format 3.
///
/// ```
/// list         hour of the last pruning (8 bytes) │ count (4) │ revocations
/// revocation   through (8) │ issuer: length (1), ASCII │ subject: length (2), UTF-8; empty for the entire issuer
/// ```
extension RevocationList {
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: prunedHour)
        bytes.append(littleEndian: UInt32(entries.count))
        for entry in entries { entry.encode(into: &bytes) }
        return bytes
    }

    init(from reader: inout ByteReader) throws(ByteCodingError) {
        prunedHour = try reader.number(bytes: 8)
        for _ in 0..<(try reader.number(bytes: 4)) { insert(try Revocation(from: &reader)) }
    }
}

extension Revocation {
    func encode(into bytes: inout [UInt8]) {
        bytes.append(littleEndian: through)
        bytes.append(issuer, lengthBytes: 1)
        bytes.append(subject?.text ?? "", lengthBytes: 2)
    }

    init(from reader: inout ByteReader) throws(ByteCodingError) {
        let through = try reader.number(bytes: 8)
        let (issuer, subject) = (try reader.text(lengthBytes: 1), try reader.text(lengthBytes: 2))
        self.init(issuer: issuer, subject: subject.isEmpty ? nil : subject, through: through)
    }
}
