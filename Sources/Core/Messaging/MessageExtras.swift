/// The fields that most messages lack, with their rules. They share one allocation, so a plain message pays only for a
/// nil pointer.
@usableFromInline
package struct MessageExtras: Equatable, Sendable {
    /// `Draft` exposes these fields as its own properties.
    package struct Fields: Equatable, Sendable {
        /// Whether `content` is the compact text of a JSON object, array, number or boolean.
        package var isJSON = false
        /// The sender's metadata.
        package var attributes: [String: String] = [:]
        /// The key within which consumers keep the order, and between which they take turns.
        package var group: String?
        /// Consumers deliver higher priorities first. Nil means `LaneKey.usualPriority`.
        package var priority: Int?
        /// See `Message.scheduled`.
        package var scheduled: UInt64?
        /// When the draft should become a message; nil means immediately. The payload does not include it.
        package var deliver: Expiry?
        /// Set if the draft is the copy of a dead letter.
        package var dead: DeadLetter?
        /// The moves to `deadTo` before the one that `dead` or `scheduled` names, oldest first. Clients never get them.
        package var earlierOrigins: [JobOrigin] = []
        /// Set if a recurring message stored the draft. A dead letter keeps it, because its handler needs the time.
        package var recurring: Occurrence?
    }

    package struct Attribute: Hashable, Sendable {
        package var name: ExactText
        package var value: ExactText

        package init(name: ExactText, value: ExactText) {
            self.name = name
            self.value = value
        }

        /// The attributes in the byte order of their names.
        package static func sorted(_ attributes: [String: String]) -> [Attribute] {
            attributes.map { Attribute(name: ExactText($0), value: ExactText($1)) }.sorted { $0.name < $1.name }
        }
    }

    @usableFromInline final class Box: Sendable {
        let fields: Fields

        init(_ fields: Fields) { self.fields = fields }
    }

    @usableFromInline var box: Box?

    @inlinable package init() {}

    @inlinable package var isEmpty: Bool { box == nil }

    package var fields: Fields {
        get { box?.fields ?? Fields() }
        set { box = newValue == Fields() ? nil : Box(newValue) }
    }

    /// Reads `deliver` without copying the other fields, because every write checks it.
    var deliver: Expiry? { box?.fields.deliver }

    package var lane: LaneKey {
        guard let box else { return .plain }
        let priority = box.fields.priority.map { UInt8(clamping: $0) } ?? LaneKey.usualPriority
        return LaneKey(group: ExactText(box.fields.group ?? ""), priority: priority)
    }

    package var attributeBytes: Int {
        box?.fields.attributes.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count } ?? 0
    }

    /// Sorted by the bytes of their names, so that every node encodes them identically.
    package var sortedAttributes: [Attribute] { box.map { Attribute.sorted($0.fields.attributes) } ?? [] }

    @usableFromInline package static func == (left: Self, right: Self) -> Bool {
        // Compare the bytes first. Strings that differ can be slow to compare; see `CombiningMarks`.
        left.box === right.box
            || left.sortedAttributes == right.sortedAttributes && left.lane == right.lane && left.fields == right.fields
    }
}

// MARK: Rules

extension MessageExtras {
    package static let attributeBytesMax = 8 << 10
    package static let attributesMax = 32
    package static let priorityRule: String = "must be a whole number from 0 (lowest) to 9 (highest); the default is 4"

    /// The first rule that the fields break, if any.
    var violation: Draft.Violation? {
        if let rule = fields.group.flatMap(Draft.partyViolation) { return .init(field: "group", rule: rule) }
        if let priority = fields.priority, !LaneKey.priorities.contains(priority) {
            return .init(field: "priority", rule: Self.priorityRule)
        }
        return attributeViolation.map { .init(field: "attributes", rule: $0) }
    }

    private var attributeViolation: String? {
        if fields.attributes.count > Self.attributesMax { return "has more than \(Self.attributesMax) entries" }
        if attributeBytes > Self.attributeBytesMax {
            return "is larger than \(Self.attributeBytesMax) bytes; move large values into the content"
        }
        return sortedAttributes.compactMap { Draft.partyViolation($0.name.text) }.first.map { "has a name that \($0)" }
    }
}
