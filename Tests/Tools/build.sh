# The builds of deploy/test, which sets scratch, binary and the patterns of tests. Sourced, not run.
# shellcheck shell=bash disable=SC2034,SC2154

declare -A built
needs_gateway=false test_targets='' test_products=(--build-tests)

# Builds configuration $1 once per run: all targets, or only product $2. The flags are the same for every phase,
# because any change recompiles everything.
#
# "quick" is the build of deploy/run. It tolerates warnings, because a newer compiler can add some.
# "mixed" has the same run-time checks, but optimizes the servers and the simulator, where tests spend their time.
build() {
    [[ -z ${built[$*]:-} ]] || return 0
    local options=("${test_products[@]}") optimize_core=0
    local plain=(--scratch-path "$scratch" --configuration "$1" -debug-info-format none -Xswiftc -use-ld=lld)
    (($# == 1)) || options=(--product "$2")
    [[ $1 == quick ]] || options+=(-Xswiftc -warnings-as-errors --explicit-target-dependency-import-check error)
    case $1 in
    debug) options+=("${plain[@]}") ;;
    release) options+=("${plain[@]}" -Xswiftc -enable-testing) ;;
    quick | mixed)
        local directory=$quick_scratch
        [[ $1 == quick ]] || directory=$scratch/build-mixed optimize_core=1
        options+=(--scratch-path "$directory" "${quick_settings[@]}")
        mkdir -p "$scratch"
        ln --symbolic --force --no-dereference "$directory/release" "$scratch/$1"
        ;;
    esac
    need_build_tools
    ! $needs_gateway || need_libnats
    if ! TANDEM_OPTIMIZE_CORE=$optimize_core TANDEM_TEST_TARGETS=$test_targets \
        build_with_progress "Building ${2:-the tests} ($1)" "${options[@]}"; then
        record_failure "the $1 build"
        build_failed=true
        return 1
    fi
    built[$*]=yes
}

# Limits later builds to what the tests in $1 need, which has one Module.Class/testName per line.
limit_builds_to() {
    test_targets=$(cut -d . -f 1 <<<"$1" | sort --unique | paste --serial --delimiters ,)
    grep -qE "$gateway_tests" <<<"$1" || needs_gateway=false
    grep -qE "$system_tests" <<<"$1" || test_products=(--product tandemPackageTests)
}

# Sets `program` to the server of --binary, or else builds that of configuration $1.
need_program() {
    program=${binary:-$scratch/$1/tandem}
    [[ -z $binary ]] || return 0
    if [[ $1 == release ]]; then build release tandem; else build "$1"; fi
}
