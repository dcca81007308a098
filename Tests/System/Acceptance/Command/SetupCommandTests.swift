import Foundation
import TandemTesting
import XCTest

/// `tandem export` and `tandem apply`. They change a whole cluster, so each test has its own node.
final class SetupCommandTests: SecuredClusterTestCase {
    private static let setup = """
        # Every kind, in spellings that the cluster changes.
        queues:
          jobs: {recipients: [mail, jobs], removeHandled: 24h, labels: {team: a}}
          new: {recipient: new, removeHandled: 0s}
          push:
            recipient: events
            maxLeased: 1000
            push: {url: "http://127.0.0.1:9/in", headers: {X-Key: {file: key}}}
        retention: {maxBytes: 1GiB}
        rules:
          audit: {recipient: audit, maxAge: 720h}
        hooks:
          github: {provider: github, recipient: deploys, secrets: [{env: HOOK_GITHUB_SECRET}]}
        recurring:
          nightly:
            cron: 30 2 * * *
            timeZone: europe/berlin
            message: {sender: cron, recipient: jobs, content: {z: 1.10, a: "no"}}

        """

    private static let prelude = """
        export TANDEM_SECRET=tandem.secret
        printf '\(confidential)\\r\\n' >key

        """

    private func startNode() async throws {
        let cluster = try await start(nodes: 1, flags: ["--push-to", "http://127.0.0.1:9"])
        let fromWindows = "\u{FEFF}" + Self.setup.replacing("\n", with: "\r\n")
        try Data(fromWindows.utf8).write(to: cluster.directory.appendingPathComponent("setup.yaml"))
    }

    private func lines(_ script: String, line: UInt = #line) throws -> [String] {
        let output = try shell(Self.prelude + script, line: line)
        XCTAssertFalse(output.contains(Self.confidential), output, line: line)
        return output.split(separator: "\n").map(String.init)
    }

    func testApplyKeepsBacklogsPausesAndSecrets() async throws {
        try await startNode()
        let script = #"""
            {
                tandem queue set jobs --to jobs --attempts 3 --label old=1 --paused true
                tandem queue set push --to events --keep false
                tandem recurring set nightly --every 1h --from cron --to jobs old
                tandem recurring pause nightly
                tandem retention rule set audit --to audit --max-messages 5
                tandem retention rule pause audit
                for to in jobs new; do seq 3 | tandem send --from a --to $to; done
            } >log
            HOOK_GITHUB_SECRET=s tandem apply -f setup.yaml --dry-run | grep -e '^[^ ]' -e attempts
            HOOK_GITHUB_SECRET=s tandem apply -f setup.yaml | tail -1
            tandem apply -f setup.yaml
            for format in "" --json; do tandem export $format | tandem apply -f - --prune; done
            tandem queue show jobs --json | grep -o '"paused":true\|"unread":[0-9]*' | sort
            tandem recurring show nightly --json | grep -o '"paused":true'
            tandem retention rule list --json | grep -o '"paused":true'
            tandem work new --until-empty -- sh -c 'cat; echo'
            HOOK_GITHUB_SECRET=t tandem apply -f setup.yaml --update-secrets
            """#
        let expected = [
            "+ queue new", "~ queue push", "~ queue jobs", "    attempts: 3 → 10", "~ rule audit", "~ retention policy",
            "+ hook github", "~ recurring nightly", "Would apply 7 changes.", "Applied 7 changes.", "No changes.",
            "No changes.", "No changes.", #""paused":true"#, #""unread":3"#, #""paused":true"#, #""paused":true"#, "1",
            "2", "3", "~ queue push", "    secrets: from their references", "~ hook github",
            "    secrets: from their references", "Applied 2 changes.",
        ]
        XCTAssertEqual(try lines(script), expected)
    }

    func testARefusedFileChangesNothingAndPruneSparesABacklog() async throws {
        try await startNode()
        let script = #"""
            tandem queue create old >log
            tandem send --from a --to old job >log
            tandem export >before
            tandem apply -f setup.yaml 2>&1 | grep -o '^setup.yaml:.* is not set'
            export HOOK_GITHUB_SECRET=s
            sed s/:9/:10/ setup.yaml | tandem apply -f - 2>&1 | grep -o -e '-:8: queue push' -e 'is not allowed'
            TANDEM_FORCE=1 tandem apply -f setup.yaml --prune >log 2>errors || echo $?
            grep -o '1 unhandled job of old' errors
            tandem export | cmp - before
            tandem apply -f setup.yaml --prune --force 2>errors | tail -2
            grep -o 'jobs of push' errors
            echo 'queues:' | tandem apply -f - --prune | tail -1
            tandem export
            """#
        let expected = [
            "setup.yaml:13: hook github: The variable HOOK_GITHUB_SECRET is not set", "-:8: queue push",
            "is not allowed", "1", "1 unhandled job of old", "- queue old", "Applied 8 changes.", "jobs of push",
            "Applied 6 changes.",
            "version: 2", "queues: {}", "retention:", "  maxBytes: 1073741824", "rules: {}", "hooks: {}",
            "recurring: {}",
        ]
        XCTAssertEqual(try lines(script), expected)
    }

    func testRisksAreNamedBeforeAChangeAndOnlyIfTheyAreNew() async throws {
        try await startNode()
        let script = #"""
            tandem retention set --max-age 1d >log
            tandem retention rule set history --prefix log. >log
            first() { grep ^Warning | sed 's/^Warning: //; s/[.,] .*//'; }
            tandem queue create log.a 2>&1 >log | first
            tandem queue create jobs 2>&1 >log
            check() { echo "$1" | tandem apply -f - --dry-run 2>&1 >log; }
            check 'queues: {log.a: {recipient: log.a, removeHandled: 1h}}'
            check 'queues: {jobs: {recipient: jobs}}' | first
            check 'rules: {j: {recipient: jobs, untilHandled: true, maxMessages: 9, whenFull: drop}}' | first
            moving='a: {recipient: a, keep: true, deadTo: failed}'
            check "queues: {$moving}"
            check "queues: {$moving, b: {recipientPrefix: fail, keep: true}}"
            tandem queue create a --dead-to failed >log 2>&1
            check "queues: {b: {recipientPrefix: fail, removeHandled: 1d}}" | first
            """#
        let expected = [
            "The rule history overrides removeHandled", "This turns off keep",
            "The retention policy can remove unhandled jobs of jobs",
            "The rule j drops unhandled jobs of jobs at its size limit", "The prefix of b covers failed",
        ]
        XCTAssertEqual(try lines(script), expected)
    }

    func testPushHeadersAreComparedAndExportedByName() async throws {
        try await startNode()
        let script = #"""
            HOOK_GITHUB_SECRET=s tandem apply -f setup.yaml >log 2>&1
            for run in 1 2; do sed 's/{X-Key/{B: {file: key}, X-Key/' setup.yaml | tandem apply -f -; done
            tandem export 2>errors | grep -o 'PUSH_[A-Z_]*'
            cat errors
            """#
        let expected = [
            "~ queue push", "    push.headers: from their references", "Applied 1 change.", "No changes.",
            "PUSH_PUSH_URL", "PUSH_PUSH_B", "PUSH_PUSH_X_KEY",
        ]
        XCTAssertEqual(try lines(script), expected)
    }

    func testAConfinedTokenManagesOnlyItsPrefix() async throws {
        try await startNode()
        let script = #"""
            tandem queue create other >log
            tandem token new app --prefix shop/ --scope send receive >token
            app() { tandem "$@" --token-file token; }
            own='shop/a: {recipient: shop/a, removeHandled: 1d}'
            echo "queues: {$own, b: {recipient: b}}" | app apply -f - 2>&1 | grep -o 'queue b: .*'
            rules='rules: {r: {recipient: shop/a}}'
            echo "{queues: {$own}, $rules}" | app apply -f - 2>&1 | grep -o 'lacks the scope admin'
            echo "queues: {$own}" | app apply -f - --prune | grep '^[^ ]'
            app export 2>errors
            grep -o 'retention, rules' errors
            tandem export | grep other:
            """#
        let expected = [
            "queue b: The token can use only names that start with shop/.", "lacks the scope admin", "+ queue shop/a",
            "Applied 1 change.", "version: 2", "queues:", "  shop/a:", "    recipient: shop/a", "    removeHandled: 1d",
            "hooks: {}",
            "recurring: {}", "retention, rules", "  other:",
        ]
        XCTAssertEqual(try lines(script), expected)
    }
}
