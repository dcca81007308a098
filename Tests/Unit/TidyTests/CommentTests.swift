import XCTest

/// Checks that doc comments match their declarations.
final class CommentTests: XCTestCase {
    func testEveryDocumentedParameterIsDeclared() throws {
        for file in try SourceTree.allSwift() {
            for (line, name) in undeclaredParameters(in: file.lines) {
                XCTFail("\(file.path):\(line): the declaration has no parameter `\(name)`")
            }
        }
    }

    func testDocumentedParameterMissingFromTheSignatureIsReported() {
        let source: [Substring] = [
            "/// - Parameter old: only the type of `new` and the body mention it.",
            "func single(_ new: (_ old: Int) -> Void) { call(old: 1) }",
            "/// - Parameters:",
            "///   - label: an argument label.",
            "///   - name: a parameter name.",
            "///   - gone: a removed parameter.",
            "/// - Returns: nothing.",
            "@inline(__always) func several(",
            "    label first: (Int) -> Int,",
            "    for name: Int",
            ") {}",
        ]
        XCTAssertEqual(undeclaredParameters(in: source).map { "\($0.line) \($0.name)" }, ["1 old", "6 gone"])
    }

    private func undeclaredParameters(in lines: [Substring]) -> [(line: Int, name: Substring)] {
        let lines = lines.map { $0.drop { $0 == " " } }
        var undeclared: [(line: Int, name: Substring)] = []
        var documented: [(line: Int, name: Substring)] = []
        var isInList = false
        for (index, line) in lines.enumerated() {
            if line.hasPrefix("/// - ") { isInList = line == "/// - Parameters:" }
            let prefix = isInList ? "///   - " : "/// - Parameter "
            if line.hasPrefix(prefix) {
                documented.append((index + 1, line.dropFirst(prefix.count).prefix { $0 != ":" }))
            } else if !documented.isEmpty, !line.hasPrefix("//") {
                let declared = parameters(ofDeclarationAt: lines[index...])
                undeclared += documented.filter { !declared.contains($0.name) }
                documented = []
                isInList = false
            }
        }
        return undeclared
    }

    /// The labels and names in the first parameter list, without those inside the parameters' types.
    private func parameters(ofDeclarationAt lines: ArraySlice<Substring>) -> [Substring] {
        let text = lines.prefix(40).joined(separator: " ").replacing(/(?:@\w+|nonisolated)\(\w+\)/, with: "")
        var list = ""
        var depth = 0
        for character in text.drop(while: { $0 != "(" }) {
            if "([{".contains(character) { depth += 1 }
            if ")]}".contains(character) { depth -= 1 }
            if depth == 0 { break }
            if depth == 1 { list.append(character) }
        }
        return list.split(separator: ",").flatMap { parameter in
            parameter.prefix { $0 != ":" }.split { !$0.isLetter && !$0.isNumber }
        }
    }
}
