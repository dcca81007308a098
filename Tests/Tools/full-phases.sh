# The phases that only `deploy/test --full` runs. That script sets their variables. Sourced, not run.
# A phase without a function runs the pytest suite of the same name.
# shellcheck shell=bash disable=SC2154

phase_clients-load() { check_clients release --load; }

phase_runtimes() { check_clients mixed --oldest && check_clients mixed --newest; }

overload_optimized() { need_program release && binary=$program run_suite overload; }

phase_nats() { need_program mixed && check Tests/Tools/phases/nats "$program" "${selection[@]}"; }

phase_fuzz() {
    local scratch=$root/.build-fuzz target result=0
    TANDEM_BUILD_FUZZER=1 build debug fuzz || return 1
    for target in json token provider request peer signature hook consumers backup search; do
        check Tests/Tools/phases/fuzz "$scratch/debug/fuzz" "$target" "$fuzz_seconds" || result=1
    done
    return "$result"
}

phase_package() {
    local output=$scratch/package release result=0
    rm -rf "$output"
    check deploy/package --output "$output" ${binary:+--binary "$binary"} || return 1
    for release in bookworm trixie; do
        check Tests/Tools/phases/package "$release" "$output"/tandem_*.deb || result=1
    done
    check Tests/Tools/phases/settings || result=1
    [[ -n $binary ]] || check Tests/Tools/phases/archive "$output"/tandem_*.tar.gz || result=1
    return "$result"
}

phase_containers() {
    check Tests/Tools/phases/image ${binary:+"$binary"} && check Tests/Tools/phases/containers "${selection[@]}"
}

phase_hummingbird() { need_program mixed && check Tests/Tools/phases/hummingbird "$program" "${selection[@]}"; }

phase_elsewhere() { check Tests/Tools/phases/elsewhere; }
