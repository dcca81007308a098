/// Explains why a value can't be encoded or decoded, and names the field.
struct ContentError: Error, CustomStringConvertible {
    var path: [any CodingKey] = []
    var reason: String

    var description: String {
        let steps = path.map { key in key.intValue.map { "[\($0)]" } ?? ".\(key.stringValue)" }
        return steps.isEmpty ? reason : "field '\(steps.joined().trimmingPrefix("."))': \(reason)"
    }
}

extension ContentError {
    init(_ error: any Error) {
        switch error {
        case let error as ContentError:
            self = error
        case DecodingError.keyNotFound(let key, let context):
            self.init(path: context.codingPath + [key], reason: "missing")
        case DecodingError.valueNotFound(_, let context):
            self.init(path: context.codingPath, reason: "must not be null")
        case DecodingError.typeMismatch(_, let context), DecodingError.dataCorrupted(let context):
            let cause = context.underlyingError.map { " \($0)" } ?? ""
            self.init(path: context.codingPath, reason: context.debugDescription + cause)
        case EncodingError.invalidValue(_, let context):
            self.init(path: context.codingPath, reason: context.debugDescription)
        default:
            self.init(reason: "\(error)")
        }
    }
}

/// The key of any member of a JSON object.
struct FieldName: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(_ name: String) { stringValue = name }
    init(stringValue: String) { self.init(stringValue) }
    init?(intValue: Int) { nil }
}
