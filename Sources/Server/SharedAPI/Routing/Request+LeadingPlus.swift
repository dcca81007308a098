import TandemHTTPServer

extension Request {
    /// The query parameters whose value is a name, or the start of one.
    private static let nameParameters: Set<String> = [
        "consumer", "group", "markerPrefix", "participant", "partnerPrefix", "prefix", "recipient", "recipientPrefix",
        "sender", "via",
    ]

    /// Refuses a name such as `+15550100`. Its plus sign would become a space, which selects another name.
    func requireNoLeadingPlus(for route: Route) throws(Problem) {
        guard query.contains(where: { $0.value.utf8.first == UInt8(ascii: " ") }) else { return }
        // Only the target tells a plus sign from %20.
        let fields = Array(target.utf8).drop { $0 != UInt8(ascii: "?") }.dropFirst().split(separator: UInt8(ascii: "&"))
        for field in fields where field.drop(while: { $0 != UInt8(ascii: "=") }).starts(with: "=+".utf8) {
            guard let name = PercentDecoding.field(field)?.name else { continue }
            guard Self.nameParameters.contains(name), route.parameters.contains(name) else { continue }
            throw Problem(
                .invalidParameter,
                "The parameter \(name) starts with +, which means a space in a URL. Write %2B for a plus sign, or %20 "
                    + "for a space.",
                .init(parameter: name)
            )
        }
    }
}
