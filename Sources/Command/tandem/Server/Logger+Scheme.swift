import Logging
import TandemAPI
import TandemSecurity

extension Logger {
    /// A logger that rewrites every URL to the scheme that nodes use. Only for components that contact nothing but
    /// nodes.
    func showingScheme(of credentials: Credentials) -> Logger {
        guard credentials.mode == .on else { return self }
        return Logger(label: label) { _ in SchemeLogHandler(base: handler, credentials: credentials) }
    }
}

private struct SchemeLogHandler: LogHandler {
    var base: any LogHandler
    let credentials: Credentials

    var logLevel: Logger.Level {
        get { base.logLevel }
        set { base.logLevel = newValue }
    }

    var metadata: Logger.Metadata {
        get { base.metadata }
        set { base.metadata = newValue }
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { base[metadataKey: key] }
        set { base[metadataKey: key] = newValue }
    }

    func log(event: LogEvent) {
        // This problem names the URL of an identity provider, not that of a node.
        guard event.metadata?["problem"]?.description != StatusProblemName.providerUnavailable.rawValue else {
            return base.log(event: event)
        }
        var event = event
        event.message = "\(credentials.showingScheme(in: event.message.description))"
        event.metadata = event.metadata?.mapValues { .string(credentials.showingScheme(in: $0.description)) }
        base.log(event: event)
    }
}
