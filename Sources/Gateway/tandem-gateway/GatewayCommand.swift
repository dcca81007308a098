import ArgumentParser
import Logging
import TandemCommandSupport
import TandemHTTPServer
import TandemJetStream
import TandemSharedAPI

/// `tandem-gateway`: serves the HTTP API from NATS JetStream until it is told to stop.
@main
struct GatewayCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tandem-gateway",
        abstract: "Serve Tandem's HTTP API from partitioned NATS JetStream streams.",
        discussion: """
            A gateway keeps no data, so run as many as you need, with the same --partitions:
              tandem-gateway --nats nats://127.0.0.1:4222 --partitions 16 --server-size 100GiB

            Every option has an environment variable, such as TANDEM_NATS for --nats. The command line takes \
            precedence. In a variable, separate repeated values with commas.

            While NATS is unreachable, requests get 503. On SIGTERM or SIGINT (Ctrl-C), the gateway finishes in-flight \
            requests and exits with status 0. Exit status 1: NATS rejected the credentials, the streams have other \
            settings, or the port is in use. Exit status 2: usage error.
            """,
        version: TandemVersion.text
    )

    @Option(
        "Listen address. A non-loopback address requires --secret or --insecure.",
        default: SocketAddress.usual.text
    )
    var listen = SocketAddress.usual

    @Option("How long a request waits for NATS or for a stream's leader before it fails with 503.", default: "2s")
    var hold = Duration.seconds(2)

    @OptionGroup var web: WebOptions
    @OptionGroup(title: "NATS") var nats: NATSOptions
    @OptionGroup(title: "Security") var security: SecurityOptions
    @OptionGroup(title: "Limits") var limits: RequestLimitOptions
    @OptionGroup(title: "Log") var log: LogOptions

    /// How long a service's start waits for NATS to accept the credentials and the partitions. The start then succeeds
    /// anyway, because NATS may be started later.
    private static let setupWait = Duration.seconds(3)

    /// Adds options from the environment, and uses the exit statuses of `tandem`.
    static func main() async {
        ProcessStart.occupyStandardDescriptors()
        var variables: [String] = []
        do {
            let arguments = try RawArguments.commandLine()
            let options = try CommandDescription(of: Self.self).options
            for warning in IgnoredValues.warnings(in: arguments, options: options) {
                StandardError.writeWarning(warning)
            }
            let completed = try EnvironmentArguments(
                arguments,
                words: 0,
                options: options,
                environment: RawArguments.variable
            )
            variables = completed.variables
            var command = try parseAsRoot(completed.arguments)
            if let gateway = command as? Self { try await gateway.run() } else { try command.run() }
        } catch let error as EnvironmentError {
            end(with: ValidationError(error.description), variables: variables) { [] }
        } catch {
            end(with: error, variables: variables) { [] }
        }
    }

    func validate() throws {
        try security.validate(listen: listen)
        if hold > .seconds(60) { throw ValidationError("--hold must be at most 60s.") }
    }

    func run() async throws {
        log.install()
        ProcessSettings.prepare()
        let logger = Logger(label: "tandem")
        let configuration = try gatewayConfiguration()
        let (ends, end) = AsyncStream.makeStream(of: Result<String, SetupError>.self)
        let signals = StopSignals { end.yield(.success($0.name)) }
        defer { withExtendedLifetime(signals) {} }

        let engine = JetStreamLog(
            settings: nats.settings,
            partitions: nats.partitions,
            hold: hold,
            // Time out before the gateway does, because the engine's error is more specific.
            requestTimeout: configuration.requestTimeout - .milliseconds(250),
            logger: Logger(label: "nats")
        )
        let gateway = StatelessGateway(configuration: configuration, engine: engine, logger: Logger(label: "http"))
        do { try gateway.start() } catch let error as HTTPServerError { throw CommandFailure(error) }
        let refreshers = KeyRefresher.start(
            for: configuration.server.credentials,
            options: security.providers,
            directory: nil
        )
        defer { for refresher in refreshers { refresher.stop() } }
        let manager = ServiceManager(logger: logger)
        let partitions = nats.partitions
        engine.start(upgradingStreams: nats.upgradeStreams, idsAbove: nats.idsAbove) { error in
            if let error {
                end.yield(.failure(error))
            } else {
                logger.notice("ready", metadata: ["partitions": "\(partitions)"])
                manager.reportReady()
            }
        }
        let setupTimer = Task {
            try await Task.sleep(for: Self.setupWait)
            manager.reportReady()
        }
        for await reason in ends {
            setupTimer.cancel()
            if case .success(let signal) = reason { logger.notice("stopping", metadata: ["because": "\(signal)"]) }
            engine.leave()
            gateway.stop(grace: configuration.requestTimeout)
            if case .failure(let error) = reason { throw CommandFailure(status: .refused, message: error.description) }
            return logger.notice("stopped")
        }
    }

    private func gatewayConfiguration() throws -> APIConfiguration {
        var configuration = APIConfiguration(
            server: HTTPServerConfiguration(host: listen.host, port: listen.port),
            advertisedURL: listen.url,
            hosts: web.host,
            corsOrigins: web.corsOrigin,
            version: TandemVersion.text,
            hold: hold,
            requestTimeout: hold + .seconds(3)
        )
        limits.apply(to: &configuration)
        security.applyLimits(to: &configuration.server)
        try security.loadCredentials(
            into: &configuration.server,
            names: listen.isWildcard ? [] : [listen.host],
            hosts: web.host
        )
        return configuration
    }
}
