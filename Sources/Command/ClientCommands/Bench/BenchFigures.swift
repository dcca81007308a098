/// What clients of `tandem bench` measured.
struct BenchFigures: Sendable {
    /// From the first request to the last response.
    var duration = Duration.zero
    /// The latency of each successful request, in microseconds.
    private var times: [UInt32] = []
    /// The number of failed requests, by reason.
    private var failures: [String: Int] = [:]

    /// How many requests stored their messages.
    var requests: Int { times.count }
    var failed: Int { failures.values.reduce(0, +) }

    /// The reasons for failures, the most frequent first.
    var reasons: String {
        failures.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { "\($0.value) × \($0.key)" }
            .joined(separator: ", ")
    }

    mutating func succeed(after time: Duration) {
        times.append(UInt32(min(time / .microseconds(1), Double(UInt32.max))))
    }

    mutating func fail(_ reason: String) { failures[reason, default: 0] += 1 }

    mutating func add(_ other: BenchFigures) {
        times += other.times
        failures.merge(other.failures, uniquingKeysWith: +)
    }

    /// The latencies at these quantiles, in milliseconds. Requires at least one successful request.
    func milliseconds(of shares: [Double]) -> [Double] {
        let sorted = times.sorted()
        return shares.map { share in
            let place = Int((Double(sorted.count) * share).rounded(.up)) - 1
            return Double(sorted[min(max(place, 0), sorted.count - 1)]) / 1000
        }
    }
}

/// The result of `tandem bench`, as text and as JSON.
struct BenchReport: Encodable {
    /// Request latency.
    struct Milliseconds: Encodable {
        var median: Double
        var p90: Double
        var p99: Double
        var longest: Double
    }

    var clients: Int
    var seconds: Double
    /// How many messages were stored.
    var messages: Int
    var messagesPerSecond: Double
    /// How many requests failed. Their messages may have been stored.
    var failed: Int
    var milliseconds: Milliseconds
    private var reasons: String

    private enum CodingKeys: CodingKey { case clients, seconds, messages, messagesPerSecond, failed, milliseconds }

    init(_ figures: BenchFigures, clients: Int, batch: Int) {
        self.clients = clients
        seconds = Self.rounded(figures.duration / .seconds(1), to: 100)
        messages = figures.requests * batch
        messagesPerSecond = (Double(messages) / (figures.duration / .seconds(1))).rounded()
        failed = figures.failed
        let times = figures.milliseconds(of: [0.5, 0.9, 0.99, 1]).map { Self.rounded($0, to: 100) }
        milliseconds = Milliseconds(median: times[0], p90: times[1], p99: times[2], longest: times[3])
        reasons = figures.reasons
    }

    private static func rounded(_ number: Double, to parts: Double) -> Double { (number * parts).rounded() / parts }

    var text: String {
        let failures = failed == 0 ? "no request failed" : "\(failed) requests failed: \(reasons)"
        let rate = "\(Int(messagesPerSecond)) messages/s: \(messages) in \(seconds) s, from \(clients) clients"
        let times = milliseconds
        return """
            \(rate); \(failures)
            Latency: p50 \(times.median) ms, p90 \(times.p90) ms, p99 \(times.p99) ms, max \(times.longest) ms
            """
    }
}
