import DequeModule

/// Limits the running requests to `connectionsMax` per origin, and queues the others in order. Does no I/O.
struct HostQueues {
    private struct Host {
        var running = 0
        var waiting = Deque<UInt64>()
    }

    private let connectionsMax: Int
    private var hosts: [Substring: Host] = [:]

    init(connectionsMax: Int) {
        precondition(connectionsMax > 0, "connectionsMax must be positive, is \(connectionsMax)")
        self.connectionsMax = connectionsMax
    }

    /// Returns true if the request may start now. If not, it waits until `release` returns it.
    mutating func takeSlot(_ id: UInt64, to origin: Substring) -> Bool {
        takeSlot(id, to: &hosts[origin, default: Host()])
    }

    private func takeSlot(_ id: UInt64, to host: inout Host) -> Bool {
        guard host.running < connectionsMax else {
            host.waiting.append(id)
            return false
        }
        host.running += 1
        return true
    }

    /// Records that a running request has finished. Returns the next queued request, if any.
    mutating func release(_ origin: Substring) -> UInt64? {
        guard let place = hosts.index(forKey: origin) else { preconditionFailure("no request runs for \(origin)") }
        if let next = hosts.values[place].waiting.popFirst() { return next }
        hosts.values[place].running -= 1
        if hosts.values[place].running == 0 { hosts.remove(at: place) }
        return nil
    }

    /// Removes a queued request.
    mutating func withdraw(_ id: UInt64, from origin: Substring) {
        guard let place = hosts[origin]?.waiting.firstIndex(of: id) else {
            preconditionFailure("request \(id) does not wait for \(origin)")
        }
        hosts[origin]?.waiting.remove(at: place)
    }
}
