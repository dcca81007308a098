import FoundationEssentials
import TandemClientCommands
import TandemCommandSupport

/// Finds environment variables that are meant for this program but match no option.
enum UnknownVariables {
    /// The unknown variables. Loading the options of all subcommands is slow, so it happens only if a variable matches
    /// no option of `serve`.
    private static let current: [(name: String, meant: String?)] = {
        let names = ProcessInfo.processInfo.environment.keys.filter { $0.hasPrefix("TANDEM_") }
        if names.isEmpty { return [] }
        let serveOptions = (try? Serve.optionsDescription.get())?.options.map(\.name) ?? []
        return find(in: names, options: Set(serveOptions)).isEmpty ? [] : find(in: names, options: Tandem.options)
    }()

    private static let ofTestingLibrary = ["TANDEM_TEST_URL", "TANDEM_TEST_TOKEN", "TANDEM_TEST_CA"]

    /// A warning for each unknown variable.
    static func warnings() -> [String] {
        current.map { name, meant in
            let question = meant.map { "; the closest match is \($0)" } ?? ""
            return "Unknown environment variable \(name)\(question)"
        }
    }

    /// A variable that was probably meant to name the members of the cluster.
    static var ofMembers: (name: String, meant: String)? {
        for case (let name, let meant?) in current
        where ["TANDEM_VOTER", "TANDEM_WITNESS", "TANDEM_JOIN"].contains(meant) { return (name, meant) }
        return nil
    }

    /// - Parameters:
    ///   - names: the names of all environment variables.
    ///   - options: the options of all subcommands, without their dashes.
    /// - Returns: each unknown variable, and its closest match.
    static func find(in names: some Sequence<String>, options: Set<String>) -> [(name: String, meant: String?)] {
        let known = options.map(EnvironmentArguments.variable) + ClientCommands.jobVariables + ofTestingLibrary
        return names.filter { $0.hasPrefix("TANDEM_") && !known.contains($0) && !isOfKubernetes($0) }.sorted().map {
            name in
            let distances = known.map { (name: $0, distance: $0.difference(from: name).count) }
            let nearest = distances.filter { $0.distance < 4 }.min { ($0.distance, $0.name) < ($1.distance, $1.name) }
            return (name, nearest?.name)
        }
    }

    /// Kubernetes sets variables in every pod for services such as `tandem` and `tandem-lb`.
    private static func isOfKubernetes(_ name: String) -> Bool {
        name.contains(/_SERVICE_(HOST|PORT)/) || name.hasSuffix("_PORT") || name.contains(/_PORT_\d/)
    }
}
