# The builds of deploy/test, which sets scratch and needs_gateway. Sourced, not run.
# shellcheck shell=bash disable=SC2034,SC2154

# Builds configuration $1 once per run: all targets, or only product $2. The flags are the same for every phase and
# mode, because any change recompiles everything. Without debug info and with lld, rebuilds are faster.
#
# "unoptimized" is SwiftPM's release configuration with the run-time checks of a debug build. Unlike "debug", it
# omits the argument parser's self-checks, which take most of a short process's CPU time.
# "mixed" has the same checks, but optimizes the deterministic core, so that the simulator needs no build of its own.
declare -A built
build() {
    [[ -z ${built[$*]:-} ]] || return 0
    local options=(--build-tests) optimize_core=0
    (($# == 1)) || options=(--product "$2")
    case $1 in
    debug) options+=(--scratch-path "$scratch" --configuration debug) ;;
    release) options+=(--scratch-path "$scratch" --configuration release -Xswiftc -enable-testing) ;;
    unoptimized | mixed)
        [[ $1 == unoptimized ]] || optimize_core=1
        options+=(--scratch-path "$scratch/build-$1" --configuration release -Xswiftc -enable-testing)
        options+=(-Xswiftc -Onone -Xswiftc -enforce-exclusivity=checked)
        mkdir -p "$scratch"
        ln --symbolic --force --no-dereference "build-$1/release" "$scratch/$1"
        ;;
    esac
    need_build_tools
    ! $needs_gateway || need_libnats
    if ! TANDEM_OPTIMIZE_CORE=$optimize_core swift build "${build_settings[@]}" --jobs "$(nproc)" \
        -debug-info-format none -Xswiftc -use-ld=lld -Xswiftc -warnings-as-errors \
        --explicit-target-dependency-import-check error "${options[@]}" 2>&1 | show_build_progress; then
        record_failure "the $1 build"
        build_failed=true
        return 1
    fi
    built[$*]=yes
}
