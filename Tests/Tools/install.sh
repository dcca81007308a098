# Installs the systems and programs that the phases of --full test against. Sourced, not run.
# shellcheck shell=bash source-path=SCRIPTDIR source=../../deploy/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib.sh"

# Creates a minimal system of the Debian release $1, such as bookworm, in $tools/debian-$1.
need_debian() {
    local system=$tools/debian-$1 mirror
    if [[ ! -e $system.complete ]]; then
        need_packages debian-archive-keyring debootstrap
        say "Bootstrapping Debian $1 ..."
        rm -rf --one-file-system "$system"
        mkdir -p "$tools"
        mirror=$(debian_mirror)
        debootstrap --variant=minbase "$1" "$system" ${mirror:+"$mirror"} >"$system.log" ||
            fail "debootstrap failed: $(tail -n 5 "$system.log")"
        touch "$system.complete"
    fi
    rm -f "$system"/var/cache/apt/archives/*.deb
    # The host may reach its mirror only through a proxy.
    apt-config dump Acquire >"$system/etc/apt/apt.conf.d/90host"
}

# Unpacks Debian packages into $tools/NAME. Installing them would start their services, or replace the machine's own.
# Usage: need_daemons NAME PACKAGE ...
need_daemons() {
    local directory=$tools/$1 plan packages archive
    shift
    ! cmp --silent <(say "$@") "$directory/unpacked" || return 0
    say "Unpacking Debian packages: $*"
    rm -rf "$directory"
    mkdir -p "$directory/archives"
    plan=$(apt-get install --simulate --reinstall --no-install-recommends "$@") ||
        fail "apt-get cannot find the packages; run apt-get update and try again"
    mapfile -t packages < <(awk '$1 == "Inst" { print $2 }' <<<"$plan")
    (cd "$directory/archives" && apt-get download -qq "${packages[@]}") ||
        fail "apt-get cannot download the packages; run apt-get update and try again"
    for archive in "$directory"/archives/*.deb; do dpkg-deb --extract "$archive" "$directory"; done
    rm -r "$directory/archives"
    say "$@" >"$directory/unpacked"
}

# Adds prometheus and promtool to PATH.
need_prometheus() {
    need_daemons prometheus prometheus
    PATH=$tools/prometheus/usr/bin:$PATH
}

# Runs Tests/Tools/phases/pytest with its own network, /run and process tree. The suite can then use fixed addresses
# and ports, cannot reach the host's services, and leaves no process behind.
isolated_pytest() {
    local pytest=$root/Tests/Tools/phases/pytest
    need_packages iproute2 util-linux
    # This installs the Python packages while there is still a network.
    "$pytest" "$@" --help >/dev/null
    # The shell must remain process 1, to reap orphans.
    unshare --net --pid --mount-proc --kill-child bash -ec \
        'ip link set lo up; mount -t tmpfs tmpfs /run; "$@"; exit' bash "$pytest" "$@"
}
