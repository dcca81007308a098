// The client libraries import this module instead of their platform's C library.
#if canImport(Glibc)
    @_exported public import Glibc
#elseif canImport(Musl)
    @_exported public import Musl
#else
    @_exported public import Darwin
#endif

/// `SOCK_STREAM`, with `SOCK_CLOEXEC` if the platform has it. Only Glibc defines them as enumerations.
package var streamSocketType: Int32 {
    #if canImport(Glibc)
        Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
    #elseif canImport(Musl)
        SOCK_STREAM | SOCK_CLOEXEC
    #else
        SOCK_STREAM
    #endif
}
