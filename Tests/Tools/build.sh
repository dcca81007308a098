# The builds of deploy/test, which sets scratch and needs_gateway. Sourced, not run.
# shellcheck shell=bash disable=SC2034,SC2154

# Builds configuration $1 once per run: all targets, or only product $2. The flags are the same for every phase,
# because any change recompiles everything.
#
# "quick" is the build of deploy/run. It tolerates warnings, because a newer compiler can add some.
# "mixed" has the same run-time checks, but optimizes the deterministic core for the simulator and the exhaustive tests.
declare -A built
build() {
    [[ -z ${built[$*]:-} ]] || return 0
    local options=(--build-tests) optimize_core=0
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
    if ! TANDEM_OPTIMIZE_CORE=$optimize_core build_with_progress "Building ${2:-the tests} ($1)" "${options[@]}"; then
        record_failure "the $1 build"
        build_failed=true
        return 1
    fi
    built[$*]=yes
}
