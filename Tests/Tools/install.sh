# Installs the systems and programs that tests need. Sourced, not run.
# shellcheck shell=bash source=deploy/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib.sh"

# Whether the tests with the marker `slow` run. deploy/test --ci leaves them to --full.
has_slow_tests() { [[ -z ${WITHOUT_SLOW_TESTS:-} ]]; }

# The programs that any test with real processes may call. A minimal system, such as Swift's image, lacks most of them.
need_test_tools() {
    need_files curl=curl faketime=faketime ip=iproute2 jq=jq openssl=openssl pgrep=procps python3=python3 \
        setpriv=util-linux strace=strace xz=xz-utils
}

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
    plan=$(apt-get install --simulate --reinstall --no-install-recommends "$@") ||
        fail "apt-get cannot find the packages; run apt-get update and try again"
    mapfile -t packages < <(awk '$1 == "Inst" { print $2 }' <<<"$plan")
    # The plan omits installed dependencies, so a directory from another machine's cache may lack some.
    if [[ -f $directory/unpacked ]] && ! grep -qvxFf "$directory/unpacked" <(say "${packages[@]}"); then return 0; fi
    say "Unpacking Debian packages: $*"
    rm -rf "$directory"
    mkdir -p "$directory/archives"
    (cd "$directory/archives" && apt-get download -qq "${packages[@]}") ||
        fail "apt-get cannot download the packages; run apt-get update and try again"
    for archive in "$directory"/archives/*.deb; do dpkg-deb --extract "$archive" "$directory"; done
    rm -r "$directory/archives"
    say "${packages[@]}" >"$directory/unpacked"
}

# Adds prometheus and promtool to PATH.
need_prometheus() {
    need_daemons prometheus prometheus
    PATH=$tools/prometheus/usr/bin:$PATH
}
