/// How long the latest writes took. Each figure leaves out the longest write, so that one pause changes nothing.
struct WriteTimes {
    /// A ring, in which a write that has not happened yet took no time.
    private var times = [Duration](repeating: .zero, count: Self.keptCount)
    private var next = 0

    private static let keptCount = 64
    private static let averagedCount = 16

    mutating func record(_ time: Duration) {
        times[next] = time
        next = (next + 1) % Self.keptCount
    }

    /// The moving average of the last 16 writes.
    var average: Duration {
        var total = Duration.zero
        var longest = Duration.zero
        for age in 1...Self.averagedCount {
            let time = times[(next + Self.keptCount - age) % Self.keptCount]
            total += time
            longest = max(longest, time)
        }
        return (total - longest) / (Self.averagedCount - 1)
    }

    /// The second longest of the last 64 writes. It shows a disk that is slow only part of the time.
    var peak: Duration {
        var longest = Duration.zero
        var second = Duration.zero
        for time in times {
            second = max(second, min(longest, time))
            longest = max(longest, time)
        }
        return second
    }
}
