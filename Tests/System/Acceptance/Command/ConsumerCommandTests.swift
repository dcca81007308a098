import Foundation
import XCTest

/// `tandem work`, `consumer` and `delete`, and the related options of `send` and `receive`.
final class ConsumerCommandTests: CommandTestCase {
    /// Runs a script in an empty directory, with a consumer named `$PARTY`.
    private func expect(_ script: String, prints lines: [String], line: UInt = #line) throws {
        let prelude = #"""
            set -eu; work=$(mktemp -d); cd "$work"
            t() { timeout 30 "$TANDEM" "$@"; }
            send() { t send --from a --to $PARTY "$@"; }
            trap 't consumer remove $PARTY; rm -r "$work"' EXIT
            t consumer set $PARTY --to $PARTY --attempts 2 --backoff 0s --keep false >log
            """#
        let result = try shell(prelude + "\n" + script)
        XCTAssertEqual(result.output.split(separator: "\n").map(String.init), lines, result.errors, line: line)
        XCTAssertEqual(result.status, 0, result.errors, line: line)
    }

    func testWorkCommandPassesContentVerbatimAndRetriesAFailingJobUntilItIsDead() throws {
        try expect(
            #"""
            send --attribute 'k=`v`' '$(echo no); é' >log
            t work $PARTY --until-empty -- sh -c 'cat; echo " $TANDEM_MESSAGE_ATTEMPT"; exit 7'
            t consumer dead $PARTY | grep -o '(attempt.*'
            t receive --consumer $PARTY || echo $?
            t consumer redrive $PARTY
            t work $PARTY --until-empty -- printenv TANDEM_MESSAGE_ATTRIBUTES
            printf '%0200000d' 0 | send >log
            t work $PARTY --until-empty -- echo --jobs
            """#,
            prints: [
                "$(echo no); é 1", "$(echo no); é 2", "(attempt 2: exit status 7)", "1", "1", #"{"k":"`v`"}"#, "--jobs",
            ]
        )
    }

    func testRedriveAcceptsTheIDThatTheSenderOfADelayedJobGot() throws {
        try expect(
            #"""
            id=$(send --deliver 1s later)
            until [[ $(t receive --to $PARTY) ]]; do (( SECONDS < 60 )); sleep 0.1; done
            t work $PARTY --until-empty -- false
            t queue redrive $PARTY $id
            t work $PARTY --until-empty -- sh -c 'cat; echo; false'
            t queue redrive $PARTY $id --discard
            t queue redrive $PARTY $id
            """#,
            prints: ["1", "later", "later", "1", "0"]
        )
    }

    func testQueueCreateMakesASafeQueueAndNeverChangesAConsumer() throws {
        try expect(
            #"""
            show() { grep -E '^(to|attempts|keep|remove-handled) ' | awk '{ print $2 }' | sed "s/$PARTY//" | xargs; }
            export TANDEM_KEEP=false TANDEM_REMOVE_HANDLED=0s
            t queue --help | grep -c '^  create '
            t work $PARTY-q -- true 2>&1 | grep -c "tandem queue create $PARTY-q"
            t queue create $PARTY-q --attempts 3 | show
            t queue create $PARTY-q --attempts 4 2>log | show
            grep -e --attempts log
            unset TANDEM_KEEP
            t queue set $PARTY-q --remove-handled off | show
            t queue remove $PARTY-q
            """#,
            prints: ["1", "1", "-q 3 true 1d", "-q 3 true 1d", "  --attempts is 3, not 4", "-q 3 true"]
        )
    }

    func testAFilterChangesInPlaceAndSkippedJobsAreCounted() throws {
        try expect(
            #"""
            send --attribute kind=a one >log; send --attribute kind=b two >log
            t queue set $PARTY --keep true >log
            t queue set $PARTY --match kind=a 2>&1 | grep -c 'would.* deliver 1 unhandled job'
            t queue list --prefix $PARTY | awk 'NR == 2 { print $7, $10, $11 }'
            t queue set $PARTY --to-prefix $PARTY --any match 2>log | grep -E '^(to|match) ' | awk '{ print $2 }'
            t send --from a --to $PARTY-more three >log
            t work $PARTY --until-empty -- sh -c 'cat; echo' | grep -v two
            """#,
            prints: ["1", "1 - skipped=1", "(prefix)", "one", "three"]
        )
    }

    func testOneJobIsFoundAndDeadLettersAreSelectedByGroupOrReason() throws {
        try expect(
            #"""
            job() { t queue job $PARTY $id "$@" | grep -E '^(state|reason) ' | tr -s ' '; }
            t queue set $PARTY --keep true >log
            id=$(send --group a Timeout); printf 'timeout\nbroken' | send --group b >log
            t queue job $PARTY $id --wait 0s >log || echo $?
            t work $PARTY --until-empty --dead-status 1 -- sh -c 'cat >&2; exit 1'
            job --wait 20s
            export TANDEM_GROUP=a
            t queue dead $PARTY --reason TIMEOUT | wc -l
            t queue redrive $PARTY --group b --reason timeout --discard
            t queue redrive $PARTY --reason timeout
            t work $PARTY --until-empty -- true
            job
            t queue show $PARTY | grep -E '^(attention|totals) ' | tr -s ' '
            """#,
            prints: [
                "75", "state dead", "reason exit status 1: Timeout", "2", "1", "1", "state done", "attention dead",
                "totals discarded=1",
            ]
        )
    }

    func testRemoveAsksAboutABacklogOnlyOnATerminal() throws {
        try expect(
            #"""
            remove() {
                t consumer set $PARTY-r --to $PARTY >log
                printf "$1" | timeout 30 script -qec "\"\$TANDEM\" queue remove $PARTY-r ${2-}" /dev/null >log &&
                    status=0 || status=$?
                echo $status $(grep -c 'Continue?' log) $(t queue list --prefix $PARTY-r | wc -l)
            }
            remove ''
            send job >log
            remove '\n'; remove 'y\n'; remove '' --yes
            """#,
            prints: ["0 0 1", "1 1 2", "0 1 1", "0 0 1"]
        )
    }

    func testARuleWarnsIfItRemovesNothingOrCanRemoveUnhandledJobs() throws {
        try expect(
            #"""
            rule() {
                t retention rule set $PARTY --to $PARTY --until-handled --max-age 1d 2>log | awk 'NR == 2 { print $9 }'
            }
            send job >log
            rule; grep -cE "rule $PARTY can remove nothing|can remove unhandled jobs of.* $PARTY" log
            t queue set $PARTY --keep true >log
            rule; grep -c $PARTY log || true
            t retention rule remove $PARTY
            """#,
            prints: ["no-keep-consumer", "2", "active", "0"]
        )
    }

    func testRedriveReturnsMovedDeadLetters() throws {
        try expect(
            #"""
            t consumer set $PARTY --dead-to $PARTY-dead >log
            send job >log
            t work $PARTY --until-empty -- false
            curl -fsS --noproxy '*' -o log "${TANDEM_URL%%,*}/messages?recipient=$PARTY-dead&wait=20s"
            t consumer redrive $PARTY
            t consumer redrive $PARTY --moved
            t work $PARTY --until-empty -- cat
            """#,
            prints: ["0", "1", "job"]
        )
    }

    func testConsumerSetTakesFiltersAndWarnsIfThereIsNone() throws {
        try expect(
            #"""
            t consumer set $PARTY-f --to-prefix $PARTY --match kind=a --match kind=b --max-leased-per-group 2 |
                grep -E '^(match|max-leased-per-group) ' | tr -s ' '
            send --attribute kind=c skipped >log
            send --attribute kind=b --group g taken >log
            t work $PARTY-f --until-empty -- sh -c 'cat; echo'
            t consumer remove $PARTY-f
            t consumer set $PARTY-all --any to --keep false 2>&1 | grep -c 'has no filter'
            t consumer remove $PARTY-all
            """#,
            prints: ["match kind=a kind=b", "max-leased-per-group 2", "taken", "1"]
        )
    }

    func testConsumerSetTakesCollapseAndRates() throws {
        try expect(
            #"""
            t consumer set $PARTY --to $PARTY --collapse true --rate 600/60s --rate-per-group 5/s |
                grep -E '^(collapse|rate)' | tr -s ' '
            send --group g old >log
            send --group g new >log
            t work $PARTY --until-empty -- sh -c 'cat; echo'
            t consumer set $PARTY --rate 10 2>&1 | grep -c 'rate must be a rate such as "10/s"'
            t consumer set $PARTY --collapse false --rate off | grep -oE '^(collapse|rate)[^ ]*'
            t consumer show $PARTY | grep -o 'collapsed=1'
            """#,
            prints: ["collapse true", "rate 600/m", "rate-per-group 5/s", "new", "1", "rate-per-group", "collapsed=1"]
        )
    }

    func testSignalLetsACommandFinishWithinTheGracePeriod() throws {
        try expect(
            #"""
            send one >log
            t work $PARTY --grace 0s -- sh -c 'trap "exit 0" TERM; sleep 20 & kill $PPID; wait; echo not terminated'
            t work $PARTY --jobs 2 -- sh -c 'kill $PPID; sleep 0.1; echo $TANDEM_MESSAGE_ATTEMPT'
            t consumer show $PARTY | grep -cE '^(unread|leased|waiting|dead) +0'
            """#,
            prints: ["1", "4"]
        )
    }

    func testCommandThatCannotStartStopsTheWorker() throws {
        try expect(
            #"""
            send one >log
            t work $PARTY -- ./missing || echo $?
            t consumer show $PARTY --json | grep -o '"unread":1'
            echo true >script; chmod +x script
            t work $PARTY -- ./script || echo $?
            t work $PARTY-missing -- true || echo $?
            t work $PARTY || echo $?
            """#,
            prints: ["1", #""unread":1"#, "1", "1", "2"]
        )
    }

    func testMailboxAcknowledgesOnlyWhatWasPrinted() throws {
        try expect(
            #"""
            inbox() { t receive --consumer $PARTY "$@" | sed 's/.*: //' | paste -sd,; }
            t delete "$(seq 4 | send | tail -n 1)"
            t delete --scheduled "$(send --deliver 1h never)"
            t receive --consumer $PARTY >/dev/full || echo failed
            inbox --limit 1; inbox
            printf '{"content":5}\n{"content":6,"deliver":"100ms"}' | send --json >log
            inbox --follow --limit 2
            t consumer seek $PARTY 0; inbox
            export TANDEM_FROM=other TANDEM_PUSH_SECRET=other
            t consumer set $PARTY --paused true | grep -cE '^(attempts +2|paused +true)'
            t consumer list --prefix $PARTY | wc -l
            """#,
            prints: ["failed", "1", "2,3", "5,6", "1,2,3,5,6", "2", "2"]
        )
    }

    func testListShowsTheBacklogAndTheMode() throws {
        try expect(
            #"""
            list() { t consumer list --prefix $PARTY | awk 'NR == 2 { print $7, $8 ~ /^[0-9]/, $9 }'; }
            list
            seq 3 | send >log
            t consumer set $PARTY --paused true >log
            list
            """#,
            prints: ["0 0 pull", "3 1 pull,paused"]
        )
    }

    func testExportAndImportKeepJSONAndAttributes() throws {
        try expect(
            #"""
            send --content-json --attribute k=v '{"b": 1.0, "a": []}' >log
            send --content-json '{' || echo $?
            t receive --to $PARTY --json | t send --json | sed 's/,"hlc.*//'
            """#,
            prints: [
                "1", #"{"attributes":{"k":"v"},"content":"{\"b\":1.0,\"a\":[]}","contentType":"application/json""#,
            ]
        )
    }

    func testWorkerKeepsTheOrderOfEachGroupIfLeasesCanTakeBatches() throws {
        // The first job of group a fails once, and then waits for group b. Nothing of its own group may overtake it.
        try expect(
            #"""
            t consumer set $PARTY --ordered true --max-batch-per-group 10 >log
            seq 0 3 | send --group a >log
            seq 4 5 | send --group b >log
            t work $PARTY --jobs 4 --until-empty -- sh -c 'n=$(cat); [ $n$TANDEM_MESSAGE_ATTEMPT != 01 ] || exit 1
                while [ $n = 0 ] && [ ! -e 5 ]; do sleep 0.02; done; echo $n; touch $n' | paste -sd,
            """#,
            prints: ["4,5,0,1,2,3"]
        )
    }

    func testConsumerSetChangesAndRemovesDelayLabelsAndBatchSize() throws {
        try expect(
            #"""
            change() { t consumer set $PARTY "$@" | grep -E '^(delay|label|max-batch-per-group) ' | tr -s ' '; }
            change --ordered true --max-batch-per-group 5 --delay 90s --label team=a=b --label tier=1 | cut -d' ' -f1
            change --max-batch-per-group 1 --delay 0s --label tier= --label zone=eu
            """#,
            prints: ["max-batch-per-group", "delay", "label", "label team=a=b zone=eu"]
        )
    }

    func testPostWithoutABodyIsAccepted() throws {
        try expect(
            #"""
            url=${TANDEM_URL%%,*}/consumers/$PARTY
            post() { curl -sS --noproxy '*' -o log -w '%{http_code}\n' -X POST "$url/$@"; }
            post lease; post lease -H 'Content-Type: application/json'; post redrive; post seek
            """#,
            prints: ["200", "200", "200", "400"]
        )
    }
}
