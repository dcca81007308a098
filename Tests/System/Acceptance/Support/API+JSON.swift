import Foundation
import HTTPTypes
import XCTest

extension API {
    /// Sends a request such as `"PUT /consumers/a"` as `curl -d` would, and asserts its status.
    @discardableResult
    func expect(
        _ status: Int,
        _ request: String,
        _ body: String = "",
        headers: [String: String] = [:],
        file: StaticString = #filePath,
        line: UInt = #line
    ) async throws -> JSONValue {
        let words = request.split(separator: " ").map(String.init)
        let type = words[1] == "/messages" ? "application/json" : "application/x-www-form-urlencoded"
        let headers = headers.merging(["Content-Type": type]) { given, _ in given }
        let reply = try await send(XCTUnwrap(.init(words[0])), words[1], headers: headers, body: Array(body.utf8))
        XCTAssertEqual(reply.status, status, "\(request) \(body): \(reply.text)", file: file, line: line)
        return try JSONValue(reply.body)
    }
}

/// A parsed response whose members can be read as properties.
@dynamicMemberLookup
struct JSONValue: CustomStringConvertible {
    private let value: Any?

    init(_ body: [UInt8]) throws { value = body.isEmpty ? nil : try JSONSerialization.jsonObject(with: Data(body)) }
    private init(value: Any?) { self.value = value }

    subscript(dynamicMember name: String) -> JSONValue { JSONValue(value: (value as? [String: Any])?[name]) }
    subscript(index: Int) -> JSONValue { items.dropFirst(index).first ?? JSONValue(value: nil) }

    var items: [JSONValue] { (value as? [Any] ?? []).map(JSONValue.init(value:)) }
    var isTrue: Bool { value as? Bool == true }
    var description: String { value.map { "\($0)" } ?? "absent" }
}
