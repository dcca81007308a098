import XCTest

/// Text from files, pipes and the command line, as different programs write it.
final class CommandTextTests: CommandTestCase {
    private func stored() throws -> [String] {
        try contents(try tandem("receive", "--to", party, "--json").output)
    }

    func testTextThatIsNotUTF8StoresNothing() throws {
        for (script, status, words) in [
            (#"printf 'ok\ncaf\xe9\n' | "$TANDEM" send --from a --to "$PARTY""#, 1, "line 2: the input is not UTF-8"),
            (#""$TANDEM" send --from a --to "$PARTY" < <(printf 'ok\n' | iconv -t UTF-16)"#, 1, "Save it as UTF-8"),
            (#""$TANDEM" send --from a --to "$PARTY" $'caf\xe9'"#, 2, "is not UTF-8"),
            (#"printf '😀' | head -c 2 | "$TANDEM" send --from a --to "$PARTY""#, 1, "cut inside a character"),
            (#"TANDEM_FROM=$'\xe9' "$TANDEM" send --to "$PARTY" x"#, 2, "TANDEM_FROM"),
            (
                // Longer than one read buffer.
                #"""
                file=$(mktemp); { yes ok | head -n 100000; printf 'caf\xe9\n'; } >"$file"
                "$TANDEM" send --from a --to "$PARTY" <"$file"; status=$?; rm "$file"; exit $status
                """#, 1, "line 100001: the input is not UTF-8"
            ),
        ] {
            let result = try shell(script)
            XCTAssertEqual(result.status, Int32(status), script)
            XCTAssertTrue(result.errors.contains(words), result.errors)
            XCTAssertEqual(result.output, "")
        }
        XCTAssertEqual(try stored(), [])
    }

    func testByteOrderMarksAndCarriageReturnsAreStripped() throws {
        let sent = try tandem("send", "--from", "a", "--to", party, input: "\u{FEFF}eins\r\n\r\nzwei\r\n")
        XCTAssertEqual(sent.status, 0, sent.errors)
        let json = "\u{FEFF}{\"content\":\"drei\"}\r\n{\"content\":\"vier\"}\r\n"
        let objects = try tandem("send", "--from", "a", "--to", party, "--json", input: json)
        XCTAssertEqual(objects.status, 0, objects.errors)
        XCTAssertEqual(try stored(), ["eins", "zwei", "drei", "vier"])
    }

    func testSendWarnsOfAListOfRecipientsAndSendsToThatName() throws {
        let list = "\(party),dev"
        let sent = try tandem("send", "--from", "a", "--to", list, "hello")
        XCTAssertEqual(sent.status, 0, sent.errors)
        XCTAssertTrue(sent.errors.contains("Warning: '\(list)' is one recipient"), sent.errors)
        XCTAssertEqual(try contents(try tandem("receive", "--to", list, "--json").output), ["hello"])
    }

    func testSendDoesNotWarnOfAnIdentityProvidersSubject() throws {
        let sent = try tandem("send", "--from", "a", "--to", "auth0|\(party)", "hello")
        XCTAssertEqual(sent.status, 0, sent.errors)
        XCTAssertFalse(sent.errors.contains("is one recipient"), sent.errors)
    }

    func testSendAcceptsTextThatBeginsWithADash() throws {
        for text in ["-hello", "-5 degrees", "--help me"] {
            let sent = try tandem("send", "--from", "a", "--to", party, text)
            XCTAssertEqual(sent.status, 0, sent.errors)
            XCTAssertNotNil(UInt64(sent.output.dropLast()), sent.output)
        }
        XCTAssertEqual(try tandem("send", "--from", "a", "--to", party, "--", "--json").status, 0)
        XCTAssertEqual(try stored(), ["-hello", "-5 degrees", "--help me", "--json"])
        let misspelt = try tandem("send", "--frm", "a", "--to", party, "hello")
        XCTAssertEqual(misspelt.status, 2)
        XCTAssertTrue(misspelt.errors.contains("Did you mean '--from'?"), misspelt.errors)
    }
}
