import XCTest

@testable import TandemSecurity

final class Base64Tests: XCTestCase {
    private let vectors: [(bytes: [UInt8], text: String)] = [
        ([], ""), ([0xFB], "-w"), ([0xFB, 0xFF], "-_8"), ([0xFB, 0xFF, 0xBF], "-_-_"),
        ([0xFB, 0xFF, 0xBF, 0], "-_-_AA"),
    ]

    func testTokensUseTheURLAlphabetWithoutPadding() {
        for (bytes, text) in vectors {
            XCTAssertEqual(JWT.base64URL(bytes), text)
            XCTAssertEqual(JWT.decoded(ArraySlice(text.utf8)), bytes)
        }
    }

    func testSecretsMayUseEitherAlphabetAndPadding() {
        for text in ["-_8", "-_8=", "+/8", "+/8="] {
            XCTAssertEqual([UInt8](anyBase64: text.utf8), [0xFB, 0xFF], text)
        }
        for text in ["A", "-_ 8", "-_8!"] { XCTAssertNil([UInt8](anyBase64: text.utf8), text) }
    }

    /// Otherwise, one token would have several texts.
    func testTokensHaveOneSpelling() {
        for text in ["-_8=", "+/8", "-/8", "-_9", "-_8\n", "-w==", "-x"] {
            XCTAssertNil(JWT.decoded(ArraySlice(text.utf8)), text)
        }
    }
}
