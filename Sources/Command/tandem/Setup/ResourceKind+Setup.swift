import TandemCommandSupport
import TandemQueueAPI
import TandemSharedAPI

extension ResourceKind {
    /// Its key in a set-up file.
    var section: String {
        switch self {
        case .consumer: "queues"
        case .policy: "retention"
        case .rule: "rules"
        case .hook: "hooks"
        case .recurring: "recurring"
        }
    }

    /// What the output calls one of them.
    func title(_ name: String) -> String {
        self == .policy ? "retention policy" : "\(self == .consumer ? "queue" : "\(self)") \(PlainText.line(name))"
    }

    /// The part of a response that belongs in a file.
    func settings(in response: SetupValue) -> SetupValue {
        var settings = response.selecting(definitionNames)
        settings["push"] = settings["push"]?.selecting(Self.pushFieldNames)
        return settings
    }

    /// The settings that a body would have in the cluster, with all defaults and in the cluster's spelling.
    func normalized(_ body: SetupValue, name: String, keepsSecrets: Bool = true) throws -> SetupValue {
        settings(in: try SetupValue(json: settings(of: body.json, name: name, keepsSecrets: keepsSecrets)))
    }

    /// Omits each field that makes no difference.
    func withoutDefaults(_ settings: SetupValue, name: String) -> SetupValue {
        settings.names.reduce(settings) { shortest, field in
            var shorter = shortest
            shorter[field] = nil
            // An error means that the field is required.
            return (try? normalized(shorter, name: name)) == settings ? shorter : shortest
        }
    }
}
