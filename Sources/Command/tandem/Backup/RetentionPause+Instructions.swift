import TandemBroker
import TandemCommandSupport
import TandemNodeRuntime

extension RetentionPause {
    /// Lines that tell the operator how to start retention again.
    var instructions: [String] {
        var lines: [String] = []
        if let limits {
            let options: [String?] = [
                limits.maxAge.map { "--max-age \(Duration.milliseconds($0).shortForm)" },
                limits.maxMessages.map { "--max-messages \($0)" },
                limits.maxBytes.map { "--max-bytes \(ByteCount(bytes: Int(clamping: $0)).text)" },
            ]
            let text = options.compactMap { $0 }.joined(separator: " ")
            lines.append("Retention is off. To enable it again: tandem retention set \(text)")
        }
        if !rules.isEmpty {
            let noun = rules.count == 1 ? "rule" : "rules"
            lines.append("Paused \(rules.count) retention \(noun). To resume: tandem retention rule resume --all")
        }
        if !isEmpty { lines.append("Until then, the messages that only these limits hide can be read again.") }
        return lines
    }
}
