# The jobs that deploy/test runs beside its phases, on cores that would be idle. Sourced, not run.
# shellcheck shell=bash disable=SC2154

# Call this before the build, which often compiles only one module at a time.
start_side_jobs() {
    # apt must not run beside the build, because it can replace headers.
    need_build_tools
    need_libnats
    need_python
    need_packages debian-archive-keyring
    if is_planned lint || is_planned api; then
        need_files xz=xz-utils
        need_shell_linter
        need_javascript_linters
    fi
    # This must follow apt: in Docker's images, its `apt-get update` deletes what another apt has downloaded.
    start install_tools
    ! is_planned upgrade || start build_last_release
    ! is_planned lint || start lint_sources
    ! is_planned site || start build_site
    ! is_planned neighbours || start resolve_neighbours
}

# Fills the cache. Its result does not count, because each phase installs what it misses, and reports a failure.
install_tools() {
    ! is_planned gateway || (need_debian_program forky nats-server)
    ! is_planned readme || (need_pytest)
    ! is_planned contract || (need_schemathesis)
    ! is_planned django || (need_django)
    ! is_planned integrations || (need_caddy && need_traefik)
}

lint_sources() { lower_priority && deploy/lint; }

build_site() { lower_priority && deploy/site; }

resolve_neighbours() { Tests/Tools/phases/neighbours; }

compare_interfaces() {
    need_files xz=xz-utils
    lower_priority && Tests/Tools/phases/api "$scratch/mixed" && Tests/Tools/phases/packages
}

build_last_release() {
    local options=()
    $full || options=(--unoptimized)
    lower_priority && Tests/Tools/phases/upgrade "$last_commit" "${options[@]}"
}

simulate() {
    local program=$scratch/mixed/simulate from=1 seeds=80
    # New seeds find more bugs than repeated ones.
    ! $full || program=$scratch/release/simulate from=$(date +%s)0000 seeds=20000
    lower_priority
    Tests/FormalModel/check || return 1
    "$program" replay Tests/Unit/SimulationTests/Scenarios/*.txt || return 1
    "$program" graphs --nodes 3 || return 1
    if $full; then
        "$program" graphs --nodes 5 || return 1
        cmp <("$scratch/quick/simulate" --hashes --seeds 1000) <("$program" --hashes --seeds 1000) || return 1
    fi
    "$program" --from "$from" --seeds "$seeds" --threads "$(nproc)"
}
