import TandemTesting
import XCTest

/// What commands say and do before a change that would lose or repeat jobs.
final class ChangePreviewTests: SecuredClusterTestCase {
    private static let prelude = #"""
        export TANDEM_SECRET=tandem.secret
        send() { seq -f "$2-%g" $1 | tandem send --from a --to "${@:2}" >log; }
        work() { tandem work $1 --until-empty -- sh -c 'cat; echo' >>ran 2>log; }
        runs() { echo $(wc -l <ran) runs of $(sort -u ran | wc -l) jobs; }
        # Prints a command's counts, and its exit status unless that is 0.
        try() {
            tandem "$@" >log 2>errors || echo "status $?"
            grep -oE '(deliver|repeat|delete|also gets) [0-9]+' errors || true
        }
        apply() { echo "$1" | try apply -f - "${@:2}"; }

        """#

    private func expect(_ script: String, prints lines: String..., line: UInt = #line) async throws {
        _ = try await start(nodes: 1)
        let output = try shell(Self.prelude + script, line: line)
        XCTAssertEqual(output.split(separator: "\n").map(String.init), lines, line: line)
    }

    func testAQueueWithoutKeepGetsAWarningIfAFillingDiskWouldDropItsJobs() async throws {
        try await expect(
            #"""
            exposed() { "$@" >log; grep -oP 'disk is filling.* jobs of \K[^.]+' errors || echo none; }
            exposed try queue set early --to x --keep false
            exposed try queue set main --to x --remove-handled 1d
            exposed try queue set late --to x --keep false
            exposed try queue set late --attempts 3
            exposed try queue set kept --to x
            exposed apply 'queues: {listed: {recipient: x, removeHandled: null, keep: false}}'
            exposed apply 'queues: {wide: {recipientPrefix: x, removeHandled: null, keep: false}}'
            exposed apply 'queues: {apart: {recipientPrefix: z, removeHandled: null, keep: false}}'
            tandem queue set owner --to y --keep true >log
            tandem retention rule set done --to y --until-handled >log
            exposed try queue set guest --to y --keep false
            """#,
            prints: "none",
            "early",
            "late",
            "none",
            "none",
            "listed",
            "wide",
            "none",
            "guest"
        )
    }

    func testARenameRepeatsNothingAndFanOutIsOnlyANotice() async throws {
        try await expect(
            #"""
            apply 'queues: {old: {recipient: x, removeHandled: 1d}}'
            send 7 x; work old
            renamed='queues: {new: {recipient: x, removeHandled: 1d}}'
            apply "$renamed" --dry-run
            apply "$renamed" --prune
            tandem send --from a --to x late >log
            work new; runs
            apply "$renamed" --prune
            tandem queue list --json | wc -l
            """#,
            prints: "also gets 7",
            "8 runs of 8 jobs",
            "1"
        )
    }

    func testATokenCannotReplayTheJobsOfAnEarlierFilter() async throws {
        try await expect(
            #"""
            apply 'queues: {q: {recipients: [mail, pay]}}'
            send 2 pay; work q
            apply 'queues: {q: {recipient: mail}, r: {recipient: pay}}'
            TANDEM_TOKEN=$(tandem token new app --scope receive:mail) tandem queue seek q 0 2>errors || true
            grep -o 'must also cover' errors
            """#,
            prints: "must also cover"
        )
    }

    func testAListOfChangesHasTheScopesAndSharesOfItsRequests() async throws {
        try await expect(
            #"""
            token=$(tandem token new app --prefix shop/ --scope send receive)
            commit() {
                echo "{\"changes\":[$1]}" | curl -sSk --noproxy '*' --oauth2-bearer $token -o body -w '%{http_code} ' \
                    https://$TANDEM_URL/changes -d @-
            }
            put() { echo "{\"method\":\"PUT\",\"path\":\"$1\",\"body\":{$2}}"; }
            own() { put /consumers/shop%2F$1 '"recipient":"shop/a","keep":true'; }
            for path in /consumers/other /retention /hooks/other /recurring/other; do commit $(own a),$(put $path); done
            commit $(put /hooks/shop%2Fh '"provider":"github","recipient":"other","secrets":["s"]')
            commit $(put /recurring/shop%2Fr '"every":"1h","message":{"sender":"a","recipient":"b","content":""}')
            commit $(for number in $(seq 101); do own $number; done | paste -sd,)
            commit $(own b)
            tandem queue list --json | wc -l
            """#,
            prints: "403 403 403 403 403 403 429 200 1"
        )
    }

    func testAWiderFilterReportsTheMessagesThatItsQueueHasPassed() async throws {
        try await expect(
            #"""
            apply 'queues: {a: {recipient: a, keep: true}}'
            send 3 x; send 1 a; work a
            wider='queues: {a: {recipients: [a, x], keep: true}}'
            apply "$wider" --dry-run; grep -o 'already past 3' errors
            apply 'rules: {x: {recipient: x, untilHandled: true}}'
            apply "$wider" --dry-run
            try queue set a --to a --to x
            """#,
            prints: "already past 3",
            "delete 3"
        )
    }

    func testApplyKeepsMessagesProtectedUnlessItIsForced() async throws {
        try await expect(
            #"""
            queues='queues: {jobs: {recipient: jobs, removeHandled: 1d}}'
            apply "{$queues, retention: {maxAge: 1h}, rules: {audit: {recipient: audit, maxAge: 365d}}}"
            send 1200 audit; send 3 jobs
            apply "$queues" --prune
            apply 'queues: {jobs: {recipient: jobs}}'
            apply 'rules: {audit: {recipient: audit, maxAge: 30d}}'
            apply 'rules: {audit: {recipient: audit, maxMessages: 100}}'
            apply "$queues" --prune --force
            """#,
            prints: "status 1",
            "delete 1200",
            "status 1",
            "delete 3",
            "status 1",
            "delete 1100",
            "delete 1200"
        )
    }

    func testALowerQuotaCountsTheJobsOfAQueueWithoutKeep() async throws {
        try await expect(
            #"""
            quota() { apply "rules: {x: {recipient: x, untilHandled: true, whenFull: refuse, maxMessages: $1}}"; }
            apply 'queues: {fast: {recipient: x, keep: true}, slow: {recipient: x}}'
            quota 20; grep -o 'can remove unhandled jobs of slow' errors
            send 10 x; work fast
            quota 4
            tandem queue set slow --keep true >log
            quota 4
            work slow; runs
            """#,
            prints: "can remove unhandled jobs of slow",
            "status 1",
            "delete 6",
            "20 runs of 10 jobs"
        )
    }

    func testOnlyAnAdministratorSeesTheMessagesThatAChangeDisplaces() async throws {
        try await expect(
            #"""
            apply '{queues: {shop/a: {recipient: shop/a, removeHandled: 1d}}, retention: {maxMessages: 5}}'
            send 3 other; send 2 shop/b; send 5 shop/a; work shop/a
            settings='{"recipient":"shop/a","removeHandled":null}'
            preview() {
                curl -fsSk --noproxy '*' --oauth2-bearer $(tandem token new app "$@") https://$TANDEM_URL/preview \
                    -d '{"changes":[{"method":"PUT","path":"/consumers/shop%2Fa","body":'$settings'}]}' >body
                echo $(grep -oE '"unprotected":[0-9]+' body) $(grep -c other body)
            }
            preview --scope admin
            preview --prefix shop/ --scope send receive
            """#,
            prints: #""unprotected":5 1"#,
            #""unprotected":2 0"#
        )
    }

    func testOtherCommandsCountJobsInEveryStateAndStillSucceed() async throws {
        try await expect(
            #"""
            tandem queue create j --attempts 1 >log
            tandem queue create second --to j --remove-handled 1d --match kind=rare >log
            send 2 j; tandem work j --until-empty -- false 2>log
            send 3 j; send 4 j --deliver 1h
            try queue set j --match kind=typo --skip
            try queue set j --any match
            try queue remove j
            try queue set jbos --any to; grep -c 'has no filter' errors
            """#,
            prints: "deliver 7",
            "deliver 9",
            "1"
        )
    }

    func testARedriveWarnsOfForgottenReasonsAndOldContent() async throws {
        try await expect(
            #"""
            tandem queue create j --attempts 1 --lease 1h --collapse true >log
            send 1200 j
            token=$(tandem token new test --scope admin)
            post() { curl -fsSk --noproxy '*' --oauth2-bearer $token https://$TANDEM_URL/consumers/j/$1 -d "$2"; }
            while leases=$(post lease '{"max":1000}' | grep -oP '"lease":\K"[^"]*"'); do
                post nack "{\"leases\":[$(echo $leases | tr ' ' ,)],\"reason\":\"timeout\"}"
            done
            until post redrive '{"reason":"other"}' | grep -q withoutReason; do sleep 0.1; done
            tandem queue redrive j --reason timeout >log 2>errors || grep -oE 'oldest dead letters|old content' errors
            """#,
            prints: "oldest dead letters",
            "old content"
        )
    }

    func testAPreviewRefusesWhatTheRealRequestWouldAndChangesNothing() async throws {
        try await expect(
            #"""
            for name in other shop/a; do tandem queue create $name --to shop/a --remove-handled 1d; done >log
            send 1 shop/a
            tandem export >before
            token=$(tandem token new app --prefix shop/ --scope send receive)
            preview() {
                echo "{\"changes\":[$1]}" | curl -sSk --noproxy '*' --oauth2-bearer $token -o body -w '%{http_code} ' \
                    https://$TANDEM_URL/preview -d @-
            }
            change() { echo "{\"method\":\"$1\",\"path\":\"$2\",\"body\":{$3}}"; }
            own=$(change DELETE /consumers/shop%2Fa)
            preview $own; grep -oE '"undelivered":1|other' body
            preview $own,$own; grep -o '"position":2' body
            preview $(change DELETE /consumers/other)
            preview $(change PUT /consumers/shop%2Fb '"recipient":"other"')
            preview $(change PUT /retention)
            preview $(change PATCH /consumers/shop%2Fa '"lease":5')
            preview $(change DELETE /consumers/%ff)
            preview $(change POST /messages)
            preview $(yes {} | head -10001 | paste -sd,)
            tandem export | cmp - before
            """#,
            prints: #"200 "undelivered":1"#,
            #"404 "position":2"#,
            "403 403 403 422 422 422 422 "
        )
    }
}
