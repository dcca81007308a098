import FoundationEssentials
import Glibc

/// A group of parsers that share a corpus.
protocol FuzzTarget: Sendable {
    /// Valid inputs, from which libFuzzer derives all others.
    var seeds: [[UInt8]] { get throws }

    /// Traps if a parser breaks an invariant, and throws if it rejects the input.
    func parse(_ input: [UInt8]) throws

    /// The part of the input in which a client can send text of any length, if there is one.
    func text(in input: [UInt8]) -> ArraySlice<UInt8>?
}

extension FuzzTarget {
    func text(in input: [UInt8]) -> ArraySlice<UInt8>? { nil }
}

struct Rejected: Error {}

@_silgen_name("LLVMFuzzerRunDriver")
private func runLibFuzzer(
    _ count: UnsafeMutablePointer<Int32>,
    _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
    _ test: @convention(c) (UnsafePointer<UInt8>?, Int) -> Int32
) -> Int32

/// Takes libFuzzer's arguments. `FUZZ_TARGET` selects the parsers, and `FUZZ_SEEDS` is a directory for their seeds.
@main
enum Fuzzer {
    static let target: any FuzzTarget = {
        switch ProcessInfo.processInfo.environment["FUZZ_TARGET"] {
        case "json": JSONTarget()
        case "token": TokenTarget()
        case "provider": ProviderTarget()
        case "request": HTTPTarget()
        case "peer": PeerTarget()
        case "signature": SignatureTarget()
        case "hook": HookTarget()
        case "consumers": ConsumerTarget()
        case "backup": BackupTarget()
        case "search": SearchTarget()
        default:
            fatalError(
                "set FUZZ_TARGET to json, token, provider, request, peer, signature, hook, consumers, backup or search"
            )
        }
    }()

    static func main() throws {
        if let directory = ProcessInfo.processInfo.environment["FUZZ_SEEDS"] {
            for (number, seed) in try target.seeds.enumerated() {
                // An outdated seed would silently reduce the coverage.
                do { try target.parse(seed) } catch { fatalError("seed \(number) is no longer valid: \(error)") }
                try Data(seed).write(to: URL(filePath: "\(directory)/seed-\(number)"))
            }
        }
        var (count, arguments) = (CommandLine.argc, CommandLine.unsafeArgv)
        exit(runLibFuzzer(&count, &arguments) { testOneInput($0, $1) })
    }
}

@_cdecl("LLVMFuzzerTestOneInput")
func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
    let input = Array(UnsafeBufferPointer(start: bytes, count: count))
    try? Fuzzer.target.parse(input)
    MarkedInput.check(input, with: Fuzzer.target)
    return 0
}
