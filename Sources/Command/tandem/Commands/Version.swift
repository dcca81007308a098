import ArgumentParser
import TandemCommandSupport

/// `tandem version`
struct Version: ParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Print the version.")

    func run() throws {
        try StandardOutput.print("tandem \(TandemVersion.text)")
    }
}
