package import TandemCoding

/// Metrics in the text format of Prometheus, version 0.0.4.
package struct MetricsText {
    package enum Kind: String { case counter, gauge, histogram }

    private(set) var text = ""
    private let prefix: String

    package init(prefix: String = "tandem_") { self.prefix = prefix }

    /// Starts a metric. Add its samples afterwards.
    ///
    /// - Parameters:
    ///   - name: without the prefix, in base units: seconds, bytes.
    ///   - help: a sentence.
    package mutating func begin(_ name: String, _ kind: Kind, _ help: String) {
        text += "# HELP \(prefix)\(name) \(help)\n# TYPE \(prefix)\(name) \(kind.rawValue)\n"
    }

    package mutating func add(_ name: String, _ labels: KeyValuePairs<String, String>, _ value: Double) {
        add(name, labels.map { ($0, $1) }, value)
    }

    /// Adds the samples of a histogram.
    package mutating func add(_ name: String, _ labels: [(String, String)], _ times: LatencyHistogram) {
        var count: UInt64 = 0
        for (limit, number) in zip(LatencyHistogram.limits, times.counts) {
            count += number
            add(name + "_bucket", labels + [("le", "\(limit / 1000)")], Double(count))
        }
        count = times.counts.reduce(0, +)
        add(name + "_bucket", labels + [("le", "+Inf")], Double(count))
        add(name + "_sum", labels, times.total / .seconds(1))
        add(name + "_count", labels, Double(count))
    }

    private mutating func add(_ name: String, _ labels: [(String, String)], _ value: Double) {
        text += prefix + name
        if !labels.isEmpty {
            text += "{" + labels.map { "\($0)=\"\(Self.escaped($1))\"" }.joined(separator: ",") + "}"
        }
        // Write integers without a fraction while a `Double` represents them exactly.
        text += value == value.rounded() && abs(value) < 1e15 ? " \(Int64(value))\n" : " \(value)\n"
    }

    /// A metric with one sample.
    package mutating func add(_ name: String, _ kind: Kind, _ help: String, _ value: Double) {
        begin(name, kind, help)
        add(name, [:], value)
    }

    package mutating func append(_ other: MetricsText) { text += other.text }

    private static func escaped(_ label: String) -> String {
        // Escape each Unicode scalar, because a quote followed by a combining mark is a different `Character`.
        label.unicodeScalars.map { $0 == "\n" ? "\\n" : $0 == "\\" || $0 == "\"" ? "\\\($0)" : String($0) }.joined()
    }
}
