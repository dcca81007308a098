import HTTPTypes
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport

/// Closed-loop clients: each sends its next request after the previous response.
struct BenchLoad: Sendable {
    /// Finds the primary.
    let finder: TandemClient
    let size: Int
    let batch: Int
    /// The timeout for one request.
    let timeout: Duration
    /// If there are any, the clients are spread over them instead of using a primary.
    var gateways: [String] = []

    private static let party = "tandem-bench"
    private static let expiry = Expiry.after(.seconds(60))
    /// The number of clients that share one HTTP thread.
    private static let clientsPerThread = 64
    private static let pauseAfterFailure = Duration.milliseconds(50)

    /// A trial batch, sent first to check that the cluster accepts it.
    var first: [OutgoingMessage] {
        let content = String(repeating: "x", count: size)
        let message = OutgoingMessage(
            sender: Self.party,
            recipient: Self.party,
            content: content,
            expires: Self.expiry
        )
        return Array(repeating: message, count: batch)
    }

    func run(clients: Int, for duration: Duration) async -> BenchFigures {
        let threads = (clients + Self.clientsPerThread - 1) / Self.clientsPerThread
        let senders = (0..<threads).map { _ in
            HTTPClient(name: "bench", connectionsPerHostMax: Self.clientsPerThread, tls: finder.configuration.tls)
        }
        defer { for sender in senders { sender.close() } }
        let start = ContinuousClock.now
        return await withTaskGroup(of: BenchFigures.self) { group in
            for number in 0..<clients {
                group.addTask { await send(number, with: senders[number % threads], until: start + duration) }
            }
            var all = BenchFigures()
            for await figures in group { all.add(figures) }
            all.duration = start.duration(to: .now)
            return all
        }
    }

    /// Runs one client.
    private func send(_ number: Int, with sender: HTTPClient, until end: ContinuousClock.Instant) async -> BenchFigures
    {
        var figures = BenchFigures()
        let body = body(of: number)
        var prepared = await prepare(body, of: number)
        while ContinuousClock.now < end {
            guard let request = prepared else {
                figures.fail("no primary was found")
                try? await Task.sleep(for: Self.pauseAfterFailure)
                prepared = await prepare(body, of: number)
                continue
            }
            let start = ContinuousClock.now
            do throws(HTTPClientError) {
                let response = try await sender.send(request)
                if response.status == .created {
                    figures.succeed(after: start.duration(to: .now))
                    continue
                }
                figures.fail("status \(response.status.code)")
            } catch {
                figures.fail("\(error.code)")
            }
            try? await Task.sleep(for: Self.pauseAfterFailure)
            prepared = await prepare(body, of: number)
        }
        return figures
    }

    /// Nil if no primary is known. The status call also renews a rejected token.
    private func prepare(_ body: [UInt8], of number: Int) async -> HTTPClientRequest? {
        let url = gateways.isEmpty ? try? await finder.status().leader?.url : gateways[number % gateways.count]
        guard let url else { return nil }
        var headers: HTTPFields = [.contentType: "application/json", .userAgent: TandemClient.userAgent]
        if let token = try? await finder.token(for: url, before: .now + timeout) {
            headers[.authorization] = "Bearer \(token)"
        }
        return HTTPClientRequest(method: .post, url: url + "/messages", headers: headers, body: body, timeout: timeout)
    }

    /// Each client writes to its own recipient.
    private func body(of number: Int) -> [UInt8] {
        let content = String(repeating: "x", count: size)
        let message = """
            {"sender":"\(Self.party)","recipient":"\(Self.party)-\(number)","content":"\(content)","expires":"60s"}
            """
        let text = batch == 1 ? message : "[" + Array(repeating: message, count: batch).joined(separator: ",") + "]"
        return Array(text.utf8)
    }
}
