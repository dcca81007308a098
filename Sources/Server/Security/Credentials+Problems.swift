package import TandemAPI

extension Credentials {
    package var problems: [(name: StatusProblemName, detail: String)] {
        var problems = reloadErrors.map {
            (name: StatusProblemName.credentialsUnreadable, detail: "The previous credentials stay in use: \($0).")
        }
        if let expiryWarning {
            problems.append((name: .certificateExpiring, detail: "Clients may fail to connect: \(expiryWarning)."))
        }
        let peers = peersWithDifferentSecret.map(showingScheme).joined(separator: ", ")
        if !peers.isEmpty {
            let detail = "This node's secret differs from that of \(peers). Copy the same secret file to every node."
            problems.append((name: .secretDiffers, detail: detail))
        }
        let unavailable = providers.compactMap(\.problem).joined(separator: " ")
        if !unavailable.isEmpty { problems.append((name: .providerUnavailable, detail: unavailable)) }
        return problems
    }
}
