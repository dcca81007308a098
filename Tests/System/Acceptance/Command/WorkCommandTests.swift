import Foundation
import XCTest

/// What becomes of a job and its processes when `tandem work` stops or loses the lease.
final class WorkCommandTests: CommandTestCase {
    /// Runs a script in an empty directory. The consumer `$PARTY` has one message, which may fail only once.
    ///
    /// `start` runs a worker in the background, and returns once its command has written the file `ids`. `retry`
    /// prints the attempt of a message that is still available.
    private func expect(_ script: String, prints lines: [String], line: UInt = #line) throws {
        let prelude = #"""
            set -eu; work=$(mktemp -d); cd "$work"
            t() { timeout 30 "$TANDEM" "$@"; }
            await() { for _ in $(seq 600); do if "$@"; then return; fi; sleep 0.05; done; echo "timed out: $*"; }
            gone() { for id; do if grep -qs '^State:.[^Z]' /proc/$id/status; then return 1; fi; done; }
            start() { rm -f ids; "$TANDEM" work $PARTY "$@" >log 2>errors & worker=$!; await test -s ids; }
            said() { sed -n 's/^tandem: message [0-9]*, attempt [0-9]*: //p' errors; }
            retry() { t work $PARTY --until-empty -- printenv TANDEM_MESSAGE_ATTEMPT; }
            trap 'kill -KILL $(jobs -p) 2>log || true; t consumer remove $PARTY; rm -r "$work"' EXIT
            t consumer set $PARTY --to $PARTY --attempts 1 >log
            t send --from a --to $PARTY one >log
            """#
        let result = try shell(prelude + "\n" + script)
        XCTAssertEqual(result.output.split(separator: "\n").map(String.init), lines, result.errors, line: line)
        XCTAssertEqual(result.status, 0, result.errors, line: line)
    }

    func testJobIsReleasedWhenTheGracePeriodEnds() throws {
        try expect(
            """
            t queue set $PARTY --attempts 2 >log
            start --grace 0s -- sh -c 'echo $$ >ids; sleep 60'
            kill $worker; wait $worker; said; retry
            """,
            prints: ["the grace period ended before the job finished; releasing the message", "1"]
        )
    }

    func testSignalToBothTheWorkerAndItsCommandReleasesTheJob() throws {
        try expect(
            """
            t queue set $PARTY --attempts 2 >log
            start -- sh -c 'echo $$ >ids; exec sleep 60'
            kill $(cat ids); await gone $(cat ids); kill $worker; wait $worker; said
            start -- sh -c 'trap "sleep 0.5; exit 1" TERM; echo $$ >ids; sleep 60 & wait'
            kill -- $worker -$(cat ids); wait $worker; said; retry
            """,
            prints: [
                "the command ended while the worker was stopping (terminated by signal 15); releasing the message",
                "the command ended while the worker was stopping (exit status 1); releasing the message", "1",
            ]
        )
    }

    func testJobWithOneAttemptFailsIfItsCommandEndsWhileTheWorkerStops() throws {
        try expect(
            """
            start -- sh -c 'echo $$ >ids; exec sleep 60'
            kill $worker $(cat ids); wait $worker
            t queue dead $PARTY | grep -o '(attempt.*'
            """,
            prints: ["(attempt 1: the command ended while the worker was stopping (terminated by signal 15))"]
        )
    }

    func testJobFailsIfOnlyItsCommandReceivesASignal() throws {
        try expect(
            """
            t work $PARTY --until-empty -- sh -c 'kill $$'
            t consumer dead $PARTY | grep -o '(attempt.*'
            """,
            prints: ["(attempt 1: terminated by signal 15)"]
        )
    }

    func testStandardErrorIsPassedThroughAndItsEndBecomesTheReason() throws {
        try expect(
            #"""
            t work $PARTY --until-empty -- sh -c 'seq 100000 >&2; printf "caf\351\n" >&2; exit 3' 2>errors
            grep -ac '^[0-9]*$' errors
            t consumer dead $PARTY | grep -oE '\(attempt 1: exit status 3: …|99999 100000 caf.*'
            """#,
            prints: ["100000", "(attempt 1: exit status 3: …", "99999 100000 caf\u{FFFD})"]
        )
    }

    func testBackgroundProcessThatKeepsStandardErrorOpenDoesNotDelayTheAck() throws {
        try expect(
            """
            mkfifo go
            start -- sh -c '(cat go; echo late) >&2 & echo $$ >ids'
            handled() { t consumer show $PARTY --json | grep -q '"leased":0'; }
            await handled; : >go; await grep -q late errors; cat errors
            """,
            prints: ["late"]
        )
    }

    func testOnlyAChosenExitStatusEndsTheRetries() throws {
        try expect(
            """
            t consumer set $PARTY --attempts 2 --backoff 0s >log
            run() { t work $PARTY --until-empty "$@" -- sh -c 'echo bad >&2; exit 65' 2>errors; said; }
            run; t consumer seek $PARTY 0; run --dead-status 64 --dead-status 65
            t consumer dead $PARTY | grep -o '(attempt.*'
            t work $PARTY --dead-status 0 -- true 2>&1 | grep -o 'from 1 to 255'
            """,
            prints: [
                "exit status 65: bad", "exit status 65: bad", "exit status 65: bad; not retrying",
                "(attempt 1: exit status 65: bad)", "from 1 to 255",
            ]
        )
    }

    func testSecondSignalKillsTheCommandAndReleasesTheJob() throws {
        try expect(
            """
            t queue set $PARTY --attempts 2 >log
            start --grace 1h -- sh -c 'trap "" TERM; sleep 60 & echo $$ $! >ids; wait'
            stop() { kill $worker 2>log || true; gone $worker; }
            await stop; wait $worker || echo "status $?"
            await gone $(cat ids); retry
            """,
            prints: ["status 1", "1"]
        )
    }

    func testCommandThatCannotStartReleasesTheJob() throws {
        try expect(
            """
            echo true >script; chmod +x script
            t work $PARTY -- ./script 2>errors || said | head -n 1
            retry
            """,
            prints: ["the command can't start; releasing the message", "1"]
        )
    }

    func testWorkerStopsTheCommandAndReportsWhyIfTheLeaseIsLost() throws {
        try expect(
            """
            t consumer set $PARTY --lease 1.5s >log
            start -- sh -c 'echo $$ >ids; sleep 60'
            t consumer seek $PARTY latest
            await gone $(cat ids); kill $worker; wait $worker; said
            """,
            prints: [
                "stopping the job, because its lease can't be extended: the lease ran out, the job timed out or was "
                    + "cancelled, the message was deleted or expired, or the consumer was moved"
            ]
        )
    }

    func testOperatorFindsAndCancelsAHungCommand() throws {
        try expect(
            #"""
            t queue set $PARTY --lease 3s >log
            start -- sh -c 'echo $TANDEM_MESSAGE_ID >job; sleep 60 & echo $$ $! >ids; wait'
            t queue running $PARTY | grep -c "^$(cat job) .*:$worker "
            t queue cancel $PARTY $(cat job) --reason hangs
            await gone $(cat ids)
            t queue dead $PARTY | grep -o '(attempt.*'
            t queue cancel $PARTY $(cat job) 2>log || echo "status $?"
            """#,
            prints: ["1", "1", "(attempt 1: cancelled: hangs)", "0", "status 1"]
        )
    }

    func testCommandThatTimesOutIsRunAgainEvenIfItThenExitsWithZero() throws {
        try expect(
            #"""
            t queue set $PARTY --job-timeout 3s --attempts 2 --backoff 0s >log
            t work $PARTY --jobs 2 --until-empty -- sh -c '
                if [ -e job ]; then printf "first\nsecond\n" >&2; exit 3; fi
                echo $TANDEM_MESSAGE_ID >job; trap "echo stopped; exit 0" TERM; sleep 60 & wait'
            t queue job $PARTY $(cat job) | tail -n 3
            """#,
            prints: ["stopped", "detail", "  first", "  second"]
        )
    }

    func testCommandAndItsChildrenEndWhenTheWorkerIsKilled() throws {
        try expect(
            """
            start -- sh -c 'trap "" TERM; sleep 60 & echo $$ $! >ids; wait'
            children=$(pgrep -P $worker)
            kill -KILL $worker; await gone $(cat ids) $children; echo ended
            """,
            prints: ["ended"]
        )
    }

    func testCommandEndsWhenTheWorkerAndItsGuardAreKilled() throws {
        try expect(
            """
            start -- sh -c 'echo $$ >ids; exec sleep 60'
            guard=$(pgrep -P $worker -x guard); kill -KILL $guard; await gone $guard
            gone $(cat ids) || echo running
            kill -KILL $worker; await gone $(cat ids); echo ended
            """,
            prints: ["running", "ended"]
        )
    }

    func testWorkerAsPID1ReapsOrphansAndKeepsExitStatuses() throws {
        let unshare = "unshare --map-root-user --pid --mount-proc --kill-child"
        try XCTSkipUnless(try shell("\(unshare) true").status == 0, "this user may not make PID namespaces")
        try expect(
            """
            cat >job <<'END'
            for _ in 1 2 3; do sh -c 'sleep 0.1 & echo $!'; done >orphans
            for id in $(cat orphans); do while [ -e /proc/$id ]; do sleep 0.05; done; done
            echo "parent $PPID"; exit 7
            END
            timeout -s KILL 30 \(unshare) "$TANDEM" work $PARTY --until-empty -- sh job 2>errors; said
            """,
            prints: ["parent 1", "exit status 7"]
        )
    }

    func testCommandInheritsTheTokenUnlessItIsHidden() throws {
        try expect(
            """
            show() { TANDEM_TOKEN=a.b.c t work $PARTY --until-empty "$@" -- sh -c 'echo ${TANDEM_TOKEN-hidden}'; }
            show; t consumer seek $PARTY 0; show --hide-credentials
            """,
            prints: ["a.b.c", "hidden"]
        )
    }

    func testDurationsMayHaveFractionsAndSeveralUnits() throws {
        try expect(
            #"""
            t consumer set $PARTY --lease 1h30m --backoff 1.5s,1m30s >log
            t consumer show $PARTY --json | grep -oE '"(lease":"[^"]*"|backoff[^]]*])' | sort
            TANDEM_TIMEOUT=1m30s t send --from a --to $PARTY --expires 1.5h --deliver 0.1s two >log
            url=${TANDEM_URL%%,*}
            status() { curl -s -o log -w '%{http_code}\n' "$@"; }
            status "$url/consumers/$PARTY/lease?wait=0.5s" -d '{"for":"1m30s"}'
            status "$url/messages?recipient=$PARTY&since=1h30m&wait=0.5"
            status "$url/messages?sender=a&recipient=$PARTY&expires=1d12h&deliver=1.5s" -d three
            status "$url/consumers/$PARTY/lease" -d '{"for":"soon"}'; grep -o 1h30m log
            """#,
            prints: [#""backoff":["1500ms","90s"]"#, #""lease":"90m""#, "200", "200", "202", "422", "1h30m"]
        )
    }
}
