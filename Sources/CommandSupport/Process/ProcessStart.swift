import Glibc

/// Prepares a process before it does anything else.
package enum ProcessStart {
    /// Opens standard input, output and error if they are closed (`>&-`). Otherwise the next opened file would get
    /// their number, and output or log lines would go into it.
    package static func occupyStandardDescriptors() {
        for number in STDIN_FILENO...STDERR_FILENO where fcntl(number, F_GETFD) == -1 {
            // `open` returns the lowest free number. Using this file fails, like using a closed one.
            _ = open("/dev/null", number == STDIN_FILENO ? O_WRONLY : O_RDONLY)
        }
    }

    /// Lets signals end the first process of a container, which the kernel otherwise exempts.
    package static func handleSignalsAsInit() {
        guard getpid() == 1 else { return }
        for number in [SIGHUP, SIGINT, SIGQUIT, SIGTERM] { signal(number) { _exit(128 + $0) } }
    }
}
