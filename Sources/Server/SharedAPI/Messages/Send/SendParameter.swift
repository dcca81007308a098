/// The query parameters that decide whether a send is stored. Users mistake them for fields of a message.
package enum SendParameter: String, CaseIterable {
    case copies, ifLast

    /// The parameter that a field is named after, also in another style, such as `if_last`.
    package init?(field: String) {
        guard field.utf8.count <= 16 else { return nil }
        let name = field.lowercased().filter { $0 != "_" && $0 != "-" }
        guard let parameter = Self.allCases.first(where: { $0.rawValue.lowercased() == name }) else { return nil }
        self = parameter
    }

    /// Completes a sentence that starts with the name of such a field.
    var rule: String {
        let value: String =
            switch self {
            case .copies: "COUNT"
            case .ifLast: "ID"
            }
        return "is a parameter of the request. Move it into the URL: '/messages?\(rawValue)=\(value)'"
    }
}
