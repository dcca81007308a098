import ArgumentParser
// TandemAPI provides the parsers for URLs and hosts.
import TandemAPI
import TandemClientCommands
import TandemCommandSupport

/// An initial member: `a=http://10.0.0.1:12345`.
struct MemberArgument: Hashable, OptionValue {
    static let valueName = "id=url"

    var name: NodeName
    var url: BaseURL

    init(parsing argument: String) throws {
        guard let equals = argument.firstIndex(of: "=") else {
            throw ValidationError("Expected NAME=URL, such as a=http://10.0.0.1:12345.")
        }
        name = try NodeName(parsing: String(argument[..<equals]))
        url = try BaseURL(parsingReachable: String(argument[argument.index(after: equals)...]))
    }

    var text: String { "\(name.text)=\(url.text)" }
}
