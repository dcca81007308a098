package import ArgumentParser
package import TandemAPI
package import TandemSharedAPI

/// An option type whose parser can explain why a value is invalid, which `ExpressibleByArgument` can't do.
package protocol OptionValue: Sendable {
    /// The placeholder in the help, such as `duration`.
    static var valueName: String { get }
    init(parsing argument: String) throws
}

/// A choice among the cases of an enum.
extension OptionValue where Self: CaseIterable & RawRepresentable<String> {
    package static var valueName: String { allCases.map(\.rawValue).joined(separator: "|") }

    package init(parsing argument: String) throws {
        guard let choice = Self(rawValue: argument) else {
            throw ValidationError("Use \(Self.allCases.map(\.rawValue).joined(separator: " or ")).")
        }
        self = choice
    }
}

extension Duration: OptionValue { package static var valueName: String { "duration" } }
extension ByteCount: OptionValue { package static var valueName: String { "size" } }
extension BaseURL: OptionValue { package static var valueName: String { "url" } }
extension PushOrigin: OptionValue { package static var valueName: String { "url" } }
extension SubjectUsage.Resource: OptionValue { package static var valueName: String { "resource" } }
extension SocketAddress: OptionValue { package static var valueName: String { "host:port" } }

/// Options that take their parser and their placeholder from their type. `default` is the text for the help.
extension Option {
    package init(wrappedValue: Value, _ help: String, default text: String) where Value: OptionValue {
        self.init(wrappedValue: wrappedValue, help: Value.help(help, default: text)) { try Value(parsing: $0) }
    }

    package init<Wrapped: OptionValue>(name: NameSpecification = .long, _ help: String, default text: String? = nil)
    where Value == Wrapped? {
        self.init(name: name, help: Wrapped.help(help, default: text)) { try Wrapped(parsing: $0) }
    }

    package init<Element: OptionValue>(wrappedValue: [Element], _ help: String) where Value == [Element] {
        self.init(wrappedValue: wrappedValue, help: Element.help(help, default: nil)) { argument in
            do {
                return try Element(parsing: argument)
            } catch let error where argument.contains(",") {
                throw ValidationError("\(error) For several values, repeat the option.")
            }
        }
    }
}

/// Options of the types that ArgumentParser parses itself.
extension Option {
    package init(wrappedValue: Value, _ help: String, valueName: String) where Value: ExpressibleByArgument {
        self.init(wrappedValue: wrappedValue, help: ArgumentHelp(help, valueName: valueName))
    }

    package init<Element: ExpressibleByArgument>(wrappedValue: [Element], _ help: String, valueName: String)
    where Value == [Element] {
        self.init(wrappedValue: wrappedValue, help: ArgumentHelp(help, valueName: valueName))
    }

    package init<Wrapped: ExpressibleByArgument>(_ help: String, valueName: String) where Value == Wrapped? {
        self.init(help: ArgumentHelp(help, valueName: valueName))
    }
}

extension OptionValue {
    fileprivate static func help(_ abstract: String, default text: String?) -> ArgumentHelp {
        // The parser does not show the default of an option with a custom `transform`.
        ArgumentHelp(text.map { "\(abstract) (default: \($0))" } ?? abstract, valueName: valueName)
    }
}
