import TandemBroker
import TandemCoding

/// JSON texts and message files. An accepted message must survive being written and read again.
struct JSONTarget: FuzzTarget {
    let seeds = [
        MessageFields.example,
        #"[{"sender":"\u00e9","recipient":"ü","content":"\ud83d\ude00\n\"\u2028","expires":"10m"}]"#,
        #"{"sender":"a","recipient":"b","content":"","expires":"2030-12-18T09:30:00.123+01:00"}"#,
        #"{"sender":"a","recipient":"b","content":"","id":-1.5e+3,"more":[true,false,null,{"a":[]}]}"#,
        #"{"sender":"a","recipient":"b","content": { "a b" : [ 1.0, "€ \" 😀", { } ] } }"#,
        #"{"sender":"a","recipient":"b","content":"","attributes":{"a":"b"}}"#,
        #"{"sender":"a","recipient":"b","content":"[ \"\\n\" ]","contentType":"application/json"}"#,
        "\u{FEFF}\(MessageFields.example)\r\n\n[\n \(MessageFields.example)\n]\n",
    ]
    .map { Array($0.utf8) }

    func text(in input: [UInt8]) -> ArraySlice<UInt8>? { input[...] }

    func parse(_ input: [UInt8]) throws {
        let fromDocument = try? MessageFields(JSONScanner.document(input, membersMax: .max)).draft()
        precondition((try? scanMessage(input)) == fromDocument, "the two ways to read a message disagree")
        var file = MessageFile(membersMax: 8, elementsMax: 4)
        let records = LineSequence(input).enumerated().flatMap { file.read($1, number: $0 + 1) }
        for record in records + file.finish() { try check(record.document.get()) }
    }

    /// Reads a message as `POST /messages` does.
    private func scanMessage(_ input: [UInt8]) throws -> Draft {
        var scanner = JSONScanner(input)
        var fields = MessageFields()
        try fields.read(from: &scanner)
        try scanner.end()
        precondition(String(validating: input, as: UTF8.self) != nil, "the scanner accepted invalid UTF-8")
        return try fields.draft()
    }

    private func check(_ document: JSONDocument) throws {
        if case .array(let elements, _) = document { return try elements.forEach(check) }
        let draft = try MessageFields(document, isPartial: true).draft()
        var json: [UInt8] = []
        json.append(json: draft)
        let copy = try? MessageFields(JSONScanner.document(json, membersMax: 5)).draft()
        precondition(copy == draft, "the message changed in a round trip")
    }
}
