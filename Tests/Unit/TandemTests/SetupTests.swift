import HTTPTypes
import TandemBroker
import TandemCommandSupport
import TandemQueueAPI
import XCTest

@testable import tandem

/// The file format of `tandem apply`, and the order of its requests.
final class SetupTests: XCTestCase {
    private func errors(_ body: () throws -> Any) rethrows -> [String] {
        do {
            _ = try body()
            return []
        } catch let errors as SetupErrors {
            return errors.failure(in: "f").message.split(separator: "\n").dropFirst().map(String.init)
        }
    }

    private func cluster(_ text: String) throws -> ClusterSetup {
        var settings: [ResourceKind: [ExactText: SetupValue]] = [:]
        for entry in try SetupFile(text: text).entries {
            settings[entry.kind, default: [:]][ExactText(entry.name)] = entry.settings
        }
        return ClusterSetup(settings)
    }

    private func plan(from old: String = "queues:", to new: String) throws -> SetupPlan {
        try SetupPlan(SetupFile(text: new), cluster: cluster(old), prunes: true, updatesSecrets: false)
    }

    func testOmittedFieldsKeepTheDefaultsOfAGateway() throws {
        func lines(from old: String, to new: String) throws -> [String] {
            let gateway = ClusterSetup(try cluster("queues: {q: {recipient: q\(old)}}").settings, isGateway: true)
            let file = try SetupFile(text: "queues: {q: {recipient: q\(new)}}")
            return try SetupPlan(file, cluster: gateway, prunes: false, updatesSecrets: false).lines
        }
        let defaults = ", deadTo: q.dead, maxLeased: 100000"
        XCTAssertEqual(try lines(from: defaults, to: ""), [])
        XCTAssertEqual(try lines(from: ", maxLeased: 1000", to: ""), [])
        XCTAssertEqual(try lines(from: defaults, to: ", maxLeased: 1000").last, "    maxLeased: 100000 → 1000")
        XCTAssertEqual(try lines(from: ", maxLeased: 5", to: "").last, "    maxLeased: 5 → 100000")
        XCTAssertEqual(try lines(from: ", deadTo: other", to: "").last, #"    deadTo: "other" → none"#)
    }

    func testAMistakeIsReportedWithItsLine() throws {
        let hook = "hooks:\n  h:\n    provider: github\n    recipient: a\n"
        let message = "    message:\n      sender: a\n      recipient: b\n      content: c\n"
        let cases: [(String, Int, String)] = [
            ("# nothing", 1, "has no set-up"),
            ("version: 2", 1, "has no set-up"),
            ("queues:\nversion: 3", 2, "must be 1 or 2"),
            ("queues:\nqueue:", 2, "can't have queue"),
            ("removed: [a]", 1, "must list names of queues"),
            ("removed:\n  hooks: [a]", 1, "must list names of queues"),
            ("removed:\n  queues: a", 1, "must list names of queues"),
            ("removed:\n  queues:\n  - 7", 3, "Quote a name"),
            ("queues: {a: {}}\nremoved:\n  queues: [a]", 3, "both in queues and in removed"),
            ("queues:\n- name: a", 1, "must map names"),
            ("queues:\n\ta: {}", 2, "Indent with spaces"),
            ("queues:\n  a: {}\n  a: {}", 2, "a is given twice"),
            ("queues:\n---\nhooks:", 2, "single document"),
            ("queues:\n  a:\n    lease: 5s\n    atempts: 3", 4, "queue a: The field atempts is unknown"),
            ("queues:\r\n  a:\r\n    lease: 30\r\n", 3, "must be a duration"),
            ("queues:\n  a:\n    removeHandled: 1d", 3, "requires recipient"),
            ("queues:\n  a:\n    after: latest", 3, "no positions or pauses"),
            ("queues:\n  a:\n    recipient: !env A", 3, "Tags such as !env"),
            ("queues:\n  a:\n    push:\n      url: http://u:hidden@h/", 4, "has credentials"),
            ("{\n\"queues\": {\n\"a\": {\n\"ordered\": 1}}}", 4, "true or false"),
            ("{\"queues\": {\"a\": {},\n\"a\": {}}}", 2, "a is given twice"),
            ("rules:\n  a: {recipient: x}\n  b: {recipient: x}", 3, "The rule a has the same recipients"),
            ("{\"queues\": {\n/* old */ \"a\": {}}}", 2, "must start with #"),
            ("retention:\n  maxBytes: 5", 2, "retention policy: The field maxBytes"),
            (hook, 2, "secrets is missing"),
            (hook + "    secrets: [hidden]", 5, "Refer to a secret"),
            (hook + "    secrets:\n    - env: NO_SUCH_VARIABLE", 6, "NO_SUCH_VARIABLE is not set"),
            (hook + "    secrets: [{file: /no/such/file}]", 5, "can't read /no/such/file"),
            ("recurring:\n  r:\n    cron: 61 * * * *\n" + message, 3, "cron"),
            ("recurring:\n  r:\n    cron: 1 * * * *\n    timeZone: Mars/Base\n" + message, 4, "timeZone"),
            ("recurring:\n  r:\n    every: 1h\n" + message + "      priority: 11", 8, "priority"),
        ]
        for (text, line, words) in cases {
            let found = try errors { try plan(to: text) }
            XCTAssertEqual(found.count, 1, text)
            XCTAssertTrue(found.allSatisfy { $0.hasPrefix("f:\(line): ") && $0.contains(words) }, "\(text): \(found)")
            XCTAssertFalse(found.joined().contains("hidden"), text)
        }
        XCTAssertEqual(try errors { try plan(to: "queues:\n  a: {lease: x}\n  b: {lease: y}") }.count, 2)
    }

    func testOtherSpellingsOfTheSameSettingsMakeNoChange() throws {
        let stored = "queues:\n  a: {recipients: [x, y], lease: 90s}\n  b: {recipients: [x, y], lease: 1m}"
        for text in [
            "queues: # all\n  a: &a {recipients: [y, x], lease: 1m30s, attempts: 10}\n  b: {<<: *a, lease: 60s}",
            #"{"queues":{"a":{"recipients":["x","y"],"lease":"90s"},"b":{"recipients":["x","y"],"lease":"1m"}}}"#,
        ] {
            XCTAssertEqual(try plan(from: stored, to: text).lines, [], text)
        }
    }

    func testValuesSurviveYAML() throws {
        let texts = #"["no","010","1e3","12:30","null","","a: b"," a\r\nb ","\u0000","\ud83d\ude00","~","*"]"#
        let json = #"{"z":\#(texts),"<<":{},"1":[1.10,-0,1e400,12345678901234567890123,true,null,{"a":[]}]}"#
        let value = try SetupValue(json: Array(json.utf8))
        XCTAssertEqual(try SetupValue(yaml: value.yaml()), value)
        XCTAssertEqual(try SetupValue(json: value.json(indent: "")), value)
        XCTAssertEqual(try SetupValue(yaml: "[no, 010, 12:30]").items?.compactMap(\.text), ["no", "010", "12:30"])
    }

    func testQueuesAndNarrowRulesComeBeforeWhatRemovesMessages() throws {
        let old = """
            queues: {a: {recipientPrefix: j, removeHandled: 0s}, gone: {recipient: g}}
            rules: {narrow: {recipient: g}, wide: {recipientPrefix: g, maxAge: 1s}}
            """
        let new = """
            recurring: {r: {every: 1h, message: {sender: s, recipient: j2, content: c}}}
            retention: {maxAge: 1d}
            rules: {all: {recipientPrefix: "", maxAge: 1h}, audit: {recipient: j1}}
            queues: {a: {recipient: j1, removeHandled: 0s}, b: {recipient: j2, removeHandled: 1h}}
            """
        let steps = try plan(from: old, to: new).separateSteps.map { step in
            "\(step.method.rawValue) \(step.kind.title(step.name))"
                + (step.body?["removeHandled"]?.text.map { " \($0)" } ?? "")
        }
        let expected = [
            "PUT queue b 3650d", "PATCH queue a 3650d", "PUT rule audit", "PUT rule all", "PUT retention policy",
            "PUT recurring r", "DELETE rule wide", "DELETE rule narrow", "DELETE queue gone", "PATCH queue b 1h",
            "PATCH queue a 0s",
        ]
        XCTAssertEqual(steps, expected)
    }

    func testOnlyAMoveToAnExistingQueueNeedsACutover() throws {
        let old = "queues: {a: {recipients: [a, x]}, b: {recipient: b}}"
        let cases = [
            "a: {recipient: a}, b: {recipients: [b, x]}": true, "b: {recipients: [a, b, x]}": true,
            "a: {recipient: a}, b: {recipients: [b, y]}": false, "c: {recipientPrefix: x}": false,
        ]
        for (queues, expected) in cases {
            XCTAssertEqual(try plan(from: old, to: "queues: {\(queues)}").needsCutover(), expected, queues)
        }
    }

    func testVersionTwoHasTheDefaultsOfQueueCreateAndExportKeepsOtherQueues() throws {
        let safe = "queues: {mail: {recipient: mail, removeHandled: 1d, attempts: 3}}"
        XCTAssertEqual(try plan(from: safe, to: "version: 2\nqueues: {mail: {attempts: 3}}").lines, [])
        let plain = "queues: {all: {attempts: 3}, kept: {recipientPrefix: k, keep: true}}"
        XCTAssertNil(try cluster(plain)[.consumer, "all"]?["recipient"])
        XCTAssertEqual(try plan(from: plain, to: Export.document(of: cluster(plain)).yaml()).lines, [])
    }

    func testAQueueWithoutACleanupHasKeepUnlessTheFileSaysOtherwise() throws {
        let file = "version: 2\nqueues: {mail: {removeHandled: null}}"
        XCTAssertEqual(try plan(to: file).changes.map { $0.body["keep"]?.literal }, ["true"])
        let cleaning = "queues: {mail: {recipient: mail, removeHandled: 1d}}"
        XCTAssertEqual(try plan(from: cleaning, to: file).changes.map { $0.body["keep"] == nil }, [true])
        for existing in ["{recipient: mail}", "{recipient: mail, keep: true}"].map({ "queues: {mail: \($0)}" }) {
            XCTAssertEqual(try plan(from: existing, to: file).lines, [])
            let exported = try Export.document(of: cluster(existing)).yaml()
            XCTAssertEqual(try plan(to: exported).lines, try plan(to: existing).lines)
        }
    }

    func testAliasesOfALongStringAreRefused() throws {
        for alias in ["*a, ", "{*a : 1}, "] {
            let text =
                "queues: [&a '\(String(repeating: "x", count: 100_000))', \(String(repeating: alias, count: 3000))]"
            XCTAssertTrue(try errors { try plan(to: text) }.joined().contains("With its aliases"))
        }
    }
}
