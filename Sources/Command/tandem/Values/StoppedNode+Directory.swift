import TandemClientCommands
import TandemRaft
import TandemStorage

extension StoppedNode {
    /// - Parameters:
    ///   - name: the node's name, if the caller knows it.
    ///   - url: the node's address, if the caller knows it.
    /// - Returns: nil if the directory belongs to no cluster, or not to that node.
    init?(_ report: DirectoryReport, name: NodeID?, url: String?) {
        let identity = report.identity
        guard let name = name ?? identity?.node else { return nil }
        if let identity, identity.cluster == nil || identity.node != name { return nil }
        let own = report.members.first { $0.id == name && $0.incarnation == identity?.incarnation }
        self.init(name: name.rawValue, fault: Self.fault(in: report))
        self.url = url ?? own?.url
        kind = identity?.isWitness == true ? .witness : own?.kind
        incarnation = identity?.incarnation.rawValue.hexadecimal
        cluster = identity?.cluster?.description
        epoch = report.epoch
        lastEntry = report.lastEntry
        oldestIndex = report.oldestIndex?.rawValue
        lastCorrupt = report.lastCorrupt?.rawValue
        for member in report.members { add(member) }
    }

    private static func fault(in report: DirectoryReport) -> Fault {
        if report.isOutdated { return .stale }
        if report.lastEntry == nil { return .unreadable }
        if report.hasLostEnd { return .truncated }
        return report.lastCorrupt == nil ? .failed : .corrupt
    }
}

extension String {
    /// This message, followed by the `tandem doctor` command for a directory if it belongs to a larger cluster.
    func referringToDoctor(about report: DirectoryReport?, name: NodeID? = nil, url: String? = nil) -> String {
        let referral = report.flatMap { StoppedNode($0, name: name, url: url)?.referral }
        return referral.map { "\(self)\n\($0)" } ?? self
    }
}

extension StorageError {
    /// What is known about the directory at `path`, which this error kept from opening. Nil if the directory has lost
    /// nothing, as when another process uses it.
    func report(ofDirectoryAt path: String) -> DirectoryReport? {
        guard isCorruption || isLostData || code == .foreign || directory != nil else { return nil }
        // The caller reports this error, which a second one would only hide.
        return directory ?? (try? RealDisk(path: path, isMade: false)).map { DirectoryReport(unopened: $0) }
    }
}
