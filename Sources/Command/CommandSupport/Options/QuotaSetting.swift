import ArgumentParser
package import TandemSecurity

/// A daily allowance on the command line, such as `stored=1GiB` or `keys=500000`.
package struct QuotaSetting: OptionValue, Sendable {
    package static var valueName: String { "name=amount" }

    let quota: Quota
    let amount: Int

    package init(parsing argument: String) throws {
        let parts: [Substring] = argument.split(separator: "=", maxSplits: 1)
        guard parts.count == 2, let quota = Quota.allCases.first(where: { $0.name == parts[0] }) else {
            let names = Quota.allCases.map(\.name).joined(separator: ", ")
            throw ValidationError("Use NAME=AMOUNT, as in stored=1GiB. The names are \(names).")
        }
        let number = quota == .stored ? try ByteCount(parsing: String(parts[1])).bytes : Int(parts[1])
        guard let number, number >= 0 else { throw ValidationError("Use a whole number, as in \(quota.name)=500000.") }
        self.quota = quota
        amount = number
    }
}

extension [QuotaSetting] {
    /// The last setting of each quota counts.
    package var amounts: [Quota: Int] { Dictionary(map { ($0.quota, $0.amount) }) { $1 } }
}
