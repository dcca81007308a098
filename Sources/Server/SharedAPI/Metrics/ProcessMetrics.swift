import FoundationEssentials
import Glibc

/// The standard `process_*` metrics of Prometheus clients. A value that `/proc` can't supply is omitted, so that a node
/// without free file descriptors still reports the rest.
enum ProcessMetrics {
    static var text: String {
        var metrics = MetricsText(prefix: "process_")
        func add(_ name: String, _ kind: MetricsText.Kind, _ help: String, _ value: Double?) {
            if let value { metrics.add(name, kind, help, value) }
        }
        // Fields are numbered as in proc(5). Field 2, the program's name in parentheses, may contain spaces.
        let fields = read("/proc/self/stat")?.split(separator: ")").last?.split(separator: " ") ?? []
        func field(_ number: Int) -> Double? { fields.dropFirst(number - 3).first.flatMap { Double($0) } }
        let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))
        if let user = field(14), let system = field(15) {
            add("cpu_seconds_total", .counter, "User and system CPU time.", (user + system) / ticksPerSecond)
        }
        if let boot = bootTime, let start = field(22) {
            add("start_time_seconds", .gauge, "Start time since the Unix epoch.", boot + start / ticksPerSecond)
        }
        add("virtual_memory_bytes", .gauge, "Virtual memory size.", field(23))
        add("resident_memory_bytes", .gauge, "Resident memory size.", field(24).map { $0 * Double(getpagesize()) })
        add("open_fds", .gauge, "Open file descriptors.", openDescriptors.map { Double($0) })
        add("max_fds", .gauge, "The limit on open file descriptors.", Double(sysconf(Int32(_SC_OPEN_MAX))))
        return metrics.text
    }

    /// Read once, so that a clock adjustment does not look like a restart.
    private static let bootTime = read("/proc/stat")?.firstMatch(of: /btime (\d+)/).flatMap { Double($0.1) }

    private static var openDescriptors: Int? {
        // Since Linux 6.2, the directory's size is the count. That avoids listing thousands of connections.
        var directory = stat()
        if stat("/proc/self/fd", &directory) == 0, directory.st_size > 0 { return Int(directory.st_size) }
        return try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").count
    }

    private static func read(_ path: String) -> String? {
        guard let file = fopen(path, "re") else { return nil }
        defer { fclose(file) }
        // Files in /proc report a size of zero, so read until the end.
        var bytes: [UInt8] = []
        while let byte = UInt8(exactly: fgetc(file)) { bytes.append(byte) }
        return String(decoding: bytes, as: UTF8.self)
    }
}
