# What each pytest suite of Tests/Pytest needs. Sourced, not run.
# shellcheck shell=bash disable=SC2034 source=Tests/Tools/install.sh
source "$(dirname "${BASH_SOURCE[0]}")/install.sh"

# The columns are:
#   1. The build whose program deploy/test uses, or - if a script in phases/ runs the suite.
#   2. Whether its tests run in parallel. Most tests wait more than they compute, but those of load need the machine.
#      With by-file, one process runs all tests of a file, so that its fixtures with the scope module run only once.
#   3. Debian packages, besides those of need_test_tools. FILE=PACKAGE also accepts that file from another source.
# A function prepare_SUITE provides anything else. It can also set `options` for pytest, and a `launcher`.
declare -A suites=(
    [archive]='      -        serial'
    [changes]='      mixed    parallel  faketime'
    [clients]='      mixed    by-file   node=nodejs esbuild=esbuild jq'
    [compaction]='   release  serial    e2fsprogs mount'
    [console]='      mixed    parallel  chromium-headless-shell faketime libnss3-tools'
    [containers]='   -        serial    aardvark-dns chromium iptables netavark podman runc'
    [disks]='        mixed    parallel  mkfs.btrfs=btrfs-progs mkfs.ext4=e2fsprogs mount=mount strace=strace'
    [drill]='        mixed    serial'
    [gateway]='      mixed    parallel  node=nodejs'
    [hummingbird]='  -        serial'
    [integrations]=' mixed    parallel  chromium chromium-headless-shell esbuild libnss3-tools node-compression
                                        node-express node-react node-react-dom node-typescript jq wget'
    [kubernetes]='   mixed    serial    bubblewrap'
    [languages]='    mixed    parallel  go=golang-go javac=default-jdk-headless
                              /usr/share/java/geronimo-annotation-1.3-spec.jar=libgeronimo-annotation-1.3-spec-java'
    [leaks]='        mixed    parallel'
    [links]='        mixed    parallel'
    [manual]='       mixed    parallel'
    [monitoring]='   mixed    serial'
    [overload]='     mixed    serial'
    [scale]='        release  serial    wrk'
    [security]='     mixed    parallel  chromium-headless-shell libnss3-tools'
    [site]='         mixed    serial    chromium'
    [sqs]='          mixed    parallel  faketime'
    [swift-chat]='   -        serial    chromium-headless-shell libnss3-tools'
)

# Sets suite_build, suite_order and suite_debian to the columns of the suite $1.
read_suite() {
    [[ -n $1 && -n ${suites[$1]:-} ]] || fail "unknown suite '$1'. Tests/Tools/suites.sh lists the suites."
    read -r suite_build suite_order suite_debian <<<"${suites[$1]//$'\n'/ }"
}

need_suite_packages() {
    local requirement files=() packages=()
    read_suite "$1"
    for requirement in $suite_debian; do
        if [[ $requirement == *=* ]]; then files+=("$requirement"); else packages+=("$requirement"); fi
    done
    need_test_tools
    need_files "${files[@]}"
    ((${#packages[@]} == 0)) || need_packages "${packages[@]}"
}

# Gives the suite its own network, /run and process tree. It can then use fixed addresses and ports, cannot reach the
# host's services, and leaves no process behind.
isolate() {
    ((EUID == 0)) || fail 'this suite creates namespaces, which requires root. Run it with sudo.'
    # The shell must remain process 1, to reap orphans.
    launcher=(unshare --net --pid --mount-proc --kill-child bash -ec
        'ip link set lo up; mount -t tmpfs tmpfs /run; "$@"; exit' bash)
}

prepare_archive() { isolate; }

prepare_clients() {
    need_nats_server
    options=(-p tandem_client.pytest_plugin)
}

prepare_containers() {
    isolate
    need_conda_tools compose docker-compose=5.5
}

# One test runs all seeds, and each of its waits has a deadline.
prepare_drill() { options=(--timeout 7200); }

prepare_gateway() {
    if [[ -n ${NATS_OF_DEBIAN:-} ]]; then need_debian_program "$NATS_OF_DEBIAN" nats-server; else need_nats_server; fi
    nats-server --version
}

prepare_integrations() {
    need_daemons daemons cron haproxy nginx prometheus-alertmanager syslog-ng-core syslog-ng-mod-http tinyproxy-bin
    export DAEMONS_ROOT=$installed
    need_caddy
    need_traefik
    has_slow_tests || return 0
    need_packages default-jdk-headless php-cli php-curl php-guzzlehttp-guzzle php-mbstring ruby-typhoeus
    options=("$root/Tests/Pytest/languages/test_interpreted.py")
}

prepare_kubernetes() {
    isolate
    need_nats_server
    need_conda_tools kubernetes etcd=3.4 kubernetes-{client,server}=1.34 kubernetes-helm=4.2
}

# That file is among the slow tests of the suite integrations, because CI has no time to install its languages.
prepare_languages() { options=(--ignore-glob '*/test_interpreted.py'); }

# The seeds are in the names of the tests, which must be the same in all processes of pytest.
prepare_leaks() { [[ ${TANDEM_LONG_TESTS:-} != 1 ]] || export LEAKS_SEED=${LEAKS_SEED:-$(date +%s)}; }

# TANDEM_LONG_TESTS adds tests that take about 24 minutes in total.
prepare_links() { options=(--timeout 900); }

prepare_monitoring() {
    need_prometheus
    promtool check rules --lint-fatal "$root/deploy/monitoring/alerts.yaml"
    promtool test rules "$root/Tests/Pytest/monitoring/alerts-test.yaml"
}

prepare_sqs() {
    has_slow_tests || return 0
    need_conda_tools opentofu opentofu=1.11 terraform-provider-aws=6.46
    export TERRAFORM_PLUGINS=$installed/plugins
}

# The suite shares the helpers of the web example's tests.
prepare_swift-chat() { options=(-o "pythonpath='$root/Tests/Pytest/integrations'"); }
