import FoundationEssentials

/// A secret that signs webhook requests, in the format of Standard Webhooks.
package enum PushSecret {
    static let rule = "secrets, each \"whsec_\" followed by 24 to 64 random bytes in base64"

    package static func key(of secret: String) -> [UInt8]? {
        guard secret.hasPrefix("whsec_"), let key = Data(base64Encoded: String(secret.dropFirst(6))) else { return nil }
        return (24...64).contains(key.count) ? Array(key) : nil
    }
}
