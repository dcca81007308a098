import CTandemSystem
import Glibc
import TandemHTTPServer

/// Settings that a server needs for its whole process.
package enum ProcessSettings {
    /// Must be called once, before anything is opened.
    package static func prepare() {
        // A write to a closed connection must return an error instead of terminating the process.
        signal(SIGPIPE, SIG_IGN)
        // The logrotate rules of other servers send these signals, which terminate a process by default.
        signal(SIGUSR1, SIG_IGN)
        signal(SIGUSR2, SIG_IGN)
        // SQLite would create its files with mode 0644, and the data directory may be open to others.
        umask(0o077)
        // Each connection needs an open file. The usual limit of 1024 exists only for select(2).
        _ = DescriptorLimit.raise()
        // Pin these thresholds. glibc would raise them under load, and each thread would keep up to 64 MiB of freed
        // memory. Buffers for a message of 1 MiB come from the heap, because a new mapping faults on every page. Higher
        // thresholds save little more time, and raise the peak with many recipients by tens of megabytes.
        mallopt(M_MMAP_THRESHOLD, 2 << 20)
        mallopt(M_TRIM_THRESHOLD, 4 << 20)
    }

    /// Returns the heap's free pages to the kernel. Each thread's arena otherwise keeps the gaps between its live
    /// buffers, which can exceed the memory budget. Reusing the pages then costs faults, so this is only for overload.
    static func releaseFreeMemory() { malloc_trim(0) }
}
