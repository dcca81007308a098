import ArgumentParser
import Messaging
import TandemCommandSupport

/// How long a new cluster keeps its messages.
struct RetentionOptions: ParsableArguments {
    @Option(
        "Maximum message age in a new cluster. To change the limits of an existing cluster, use tandem retention set.",
        default: "no limit"
    )
    var retainAge: Duration?

    @Option("Maximum message count in a new cluster. (default: no limit)", valueName: "count")
    var retainMessages: UInt64?

    @Option("Maximum total message size in a new cluster.", default: "no limit")
    var retainBytes: ByteCount?

    func validate() throws {
        try RetentionLimits.check(age: retainAge, messages: retainMessages, bytes: retainBytes, prefix: "--retain-")
    }

    /// Nil if none of the options is given.
    var policy: RetentionPolicy? {
        let policy = RetentionPolicy(
            maxAge: retainAge.map { UInt64($0 / .milliseconds(1)) },
            maxMessages: retainMessages,
            maxBytes: retainBytes.map { UInt64($0.bytes) }
        )
        return policy.isUnlimited ? nil : policy
    }
}

/// Checks the minimum retention limits, and names the option in errors.
enum RetentionLimits {
    static func check(
        age: Duration?,
        messages: UInt64?,
        bytes: ByteCount?,
        bytesMin: UInt64 = RetentionPolicy.bytesMin,
        prefix: String
    ) throws {
        if let age, age < RetentionPolicy.ageMin { throw ValidationError("\(prefix)age must be at least 1s.") }
        if messages == 0 { throw ValidationError("\(prefix)messages must be at least 1.") }
        if let bytes, bytes.bytes < bytesMin {
            throw ValidationError("\(prefix)bytes must be at least \(Retention.text(ofLimit: bytesMin)).")
        }
    }
}
