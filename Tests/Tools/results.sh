# Runs the checks of deploy/test, and reports their results. Sourced after deploy/lib.sh, not run.
# shellcheck shell=bash
passed=0 failed=0 skipped=0 failures=() skip_reasons=() phase_times=()
# The current phase, and the command that repeats it.
phase='' repeat=''
logs=${root:?}/.build-test/test-output

# Usage: record_failure NAME [OPTIONS_THAT_SELECT_IT]
record_failure() {
    failed=$((failed + 1))
    failures+=("  $1" "      $repeat${2:+ $2}")
}

# Runs a command and counts it as one test.
check() {
    if "$@"; then passed=$((passed + 1)); else
        record_failure "$phase"
        return 1
    fi
}

# Runs a command with its output in the file $1, whose end it prints after a failure.
quietly() {
    "${@:2}" &>"$1" && return 0
    tail -n 100 "$1"
    say "The whole output is in $1"
    return 1
}

# Runs the function $1 in the background, unless it was started before. Most tests with real processes wait more than
# they compute, so other phases use that time. `finish` reports the result.
#
# The exit status goes to a file. In a long run, process IDs are reused, and bash then forgets the earlier job's status.
declare -A background
start() {
    [[ -z ${background[$1]:-} ]] || return 0
    rm -f "$logs/$1.status"
    # A process group of its own, so that its children don't outlive a run that ends early.
    set -m
    (
        set +e
        (set -e && "$1")
        say "$?" >"$logs/$1.status"
    ) &>"$logs/$1.log" </dev/null &
    background[$1]=$!
    set +m
}

has_ended() { [[ -s $logs/$1.status ]]; }

stop_background() {
    local job
    for job in "${!background[@]}"; do
        has_ended "$job" || kill -- "-${background[$job]}" 2>/dev/null || true
    done
}
trap stop_background EXIT

await_success() {
    has_ended "$1" || wait "${background[$1]}" || return 1
    [[ $(<"$logs/$1.status") == 0 ]]
}

finish() {
    local lines=1 result=0
    start "$1"
    check await_success "$1" || lines=200 result=1
    unset "background[$1]"
    tail -n "$lines" "$logs/$1.log"
    return "$result"
}

# Lets the current background job use only the processor time that other phases leave idle.
lower_priority() { renice -n 19 -p "$BASHPID" >/dev/null; }

# Usage: end_phase SECONDS
end_phase() {
    say "=== $phase: $1 s"
    phase_times+=("$1 $phase")
}

list_slowest_phases() {
    say "${phase_times[@]}" | sort --numeric-sort --reverse |
        awk 'NR <= 5 { printf "%s%s %s s", NR == 1 ? "" : ", ", $2, $1 }'
}

# Usage: print_summary [NOTE ...]
print_summary() {
    say '' "All phases: $SECONDS s"
    ((${#phase_times[@]} < 2)) || say "Slowest phases: $(list_slowest_phases)"
    (($# == 0)) || say "$@"
    if ((skipped)); then
        say 'Skipped:'
        say "${skip_reasons[@]}" | sort | uniq --count
    fi
    ((failed == 0)) || say 'Failed, each with the command that repeats it:' "${failures[@]}"
    say "$passed passed, $failed failed, $skipped skipped"
}
