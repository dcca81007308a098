import Foundation
import Synchronization

/// The files of this repository, as text.
struct SourceTree {
    /// One text file.
    struct File {
        /// Relative to the repository: `Sources/Core/Raft/RaftEvent.swift`.
        let path: String
        let text: String

        var lines: [Substring] {
            let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
            return lines.last?.isEmpty == true ? lines.dropLast() : lines
        }

        /// The URL fragments of its headings.
        var anchors: [String] {
            text.matches(of: /(?m)^#+ (.+)$/).map { heading in
                heading.1.lowercased().filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
                    .replacing(" ", with: "-")
            }
        }

        /// The text as code. Cached, because scanning it dominates the tests' run time.
        var code: SwiftCode {
            SourceTree.codes.withLock { codes in
                if let known = codes[path] { return known }
                let code = SwiftCode(text)
                codes[path] = code
                return code
            }
        }

        /// The target the file belongs to: `TandemRaft`.
        var target: String {
            let folder = path.split(separator: "/").dropFirst(2).first.map(String.init) ?? ""
            let keepsItsName = ["Messaging", "simulate"].contains(folder) || folder.lowercased().hasPrefix("tandem")
            return keepsItsName ? folder : "Tandem" + folder
        }

        var name: String { path.split(separator: "/").last.map(String.init) ?? path }
    }

    private static let codes = Mutex<[String: SwiftCode]>([:])

    static let root = URL(fileURLWithPath: #filePath).resolvingSymlinksInPath()
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    /// The files below `folder` that have one of `extensions`, excluding build output.
    static func files(in folder: String, _ extensions: String...) throws -> [File] {
        let top = root.appendingPathComponent(folder)
        guard let walk = FileManager.default.enumerator(atPath: top.path) else { return [] }
        return try walk.compactMap { $0 as? String }
            .filter { path in
                extensions.contains { path.hasSuffix(".\($0)") }
                    && !path.split(separator: "/").contains { $0.hasPrefix(".build") }
            }
            .sorted()
            .map { path in
                File(
                    path: "\(folder)/\(path)",
                    text: try String(contentsOf: top.appendingPathComponent(path), encoding: .utf8)
                )
            }
    }

    static func file(_ path: String) throws -> File {
        File(path: path, text: try String(contentsOf: root.appendingPathComponent(path), encoding: .utf8))
    }

    static func exists(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: root.appendingPathComponent(path).path)
    }

    /// Includes the simulator, which must follow the same rules as the code that it runs.
    static func swiftSources() throws -> [File] {
        try files(in: "Sources", "swift") + files(in: "Tests/Simulator", "swift")
    }

    static func allSwift() throws -> [File] {
        try files(in: "Sources", "swift") + files(in: "Tests", "swift") + [file("Package.swift")]
    }

    /// The shell scripts that build, run and test the project.
    static func scripts() throws -> [File] {
        try [".ci", "deploy", "Tests/Tools", "Tests/Tools/phases"].flatMap { folder in
            try FileManager.default
                .contentsOfDirectory(at: root.appendingPathComponent(folder), includingPropertiesForKeys: nil)
                .filter { try $0.resourceValues(forKeys: [.isRegularFileKey]).isRegularFile == true }
                .filter { ["", "sh"].contains($0.pathExtension) }
                .map { try file("\(folder)/\($0.lastPathComponent)") }
                .filter { $0.path.hasSuffix(".sh") || $0.lines.first?.hasSuffix("sh") == true }
        }
    }
}
