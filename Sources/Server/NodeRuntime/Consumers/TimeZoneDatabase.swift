import Dispatch
import FoundationEssentials
import Synchronization
import TandemCoding
package import TandemConsumers
package import TandemCron

/// The time zones in a directory of TZif files. It reads each file again after a minute, to pick up new zone data.
package final class TimeZoneDatabase: Sendable {
    private struct Entry {
        var lookup: ZoneRules.Lookup = .loading
        /// Nil while the file is being read in the background.
        var readAt: ContinuousClock.Instant?
    }

    package static let system = TimeZoneDatabase(
        directory: ProcessInfo.processInfo.environment["TZDIR"] ?? "/usr/share/zoneinfo"
    )

    private let directory: String
    private let lifetime: Duration
    /// Has only zones that exist, or that a stored recurring message has used.
    private let entries = Mutex<[String: Entry]>([:])
    private let queue = DispatchQueue(label: "time-zones")

    package init(directory: String, lifetime: Duration = .seconds(60)) {
        self.directory = directory
        self.lifetime = lifetime
    }

    /// Returns what is in memory, and refreshes it in the background. A replica's turn may call this.
    package func lookUp(_ name: String) -> ZoneRules.Lookup {
        entries.withLock { entries in
            let entry = entries[name]
            if entry.map(isStale) ?? true {
                entries[name, default: Entry()].readAt = nil
                queue.async { self.refresh(name) }
            }
            return entry?.lookup ?? .loading
        }
    }

    /// Returns the rules of a zone, or of UTC for nil. It may block.
    package func load(_ name: String?) throws(ConsumerError) -> ZoneRules {
        guard let name else { return .utc }
        if let entry = entries.withLock({ $0[name] }), !isStale(entry), case .found(let rules) = entry.lookup {
            return rules
        }
        let rules = try read(name)
        entries.withLock { $0[name] = Entry(lookup: .found(rules), readAt: .now) }
        return rules
    }

    /// The database's spelling of a name that may have another case; the name itself if it is unknown. It may block.
    package func spelling(of name: String) -> String {
        var found: [String] = []
        for part in name.lowercased().split(separator: "/", omittingEmptySubsequences: false) {
            let path = ([directory] + found).joined(separator: "/")
            let files = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
            guard let file = files.first(where: { $0.lowercased() == part }) else { return name }
            found.append(file)
        }
        return found.joined(separator: "/")
    }

    private func isStale(_ entry: Entry) -> Bool { entry.readAt.map { $0 + lifetime <= .now } ?? false }

    private func refresh(_ name: String) {
        let rules = try? read(name)
        entries.withLock { entries in
            var lookup: ZoneRules.Lookup = rules.map { .found($0) } ?? .missing
            // Keep the known rules if the file is unreadable, for example during a package upgrade.
            if rules == nil, case .found(let known)? = entries[name]?.lookup { lookup = .found(known) }
            entries[name] = Entry(lookup: lookup, readAt: .now)
        }
    }

    private func read(_ name: String) throws(ConsumerError) -> ZoneRules {
        guard Self.isZoneName(name), let bytes = FileManager.default.contents(atPath: "\(directory)/\(name)") else {
            let hasData = FileManager.default.fileExists(atPath: "\(directory)/Europe/Berlin")
            let rule =
                hasData
                ? "is \"\(name.excerpt)\", which is unknown; use an IANA name such as \"Europe/Berlin\" or \"UTC\""
                : "needs time zone data, which this node lacks; install the package tzdata on every node"
            throw .invalid(field: "timeZone", rule: rule)
        }
        do {
            return try ZoneRules(tzif: Array(bytes))
        } catch {
            throw .invalid(field: "timeZone", rule: "is \"\(name.excerpt)\", whose file can't be used: \(error)")
        }
    }

    /// Excludes paths that leave the directory, and files such as `localtime` that differ between machines.
    private static func isZoneName(_ name: String) -> Bool {
        let parts: [Substring] = name.split(separator: "/", omittingEmptySubsequences: false)
        return name.utf8.count <= 64 && parts.allSatisfy { $0.first?.isUppercase == true }
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }
    }
}
