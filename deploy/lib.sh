# What the scripts of deploy/ share. Sourced, not run.
# shellcheck shell=bash disable=SC2034

# With CDPATH, cd prints its destination, and can choose another one.
unset CDPATH
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# Installed tools and released programs, which all checkouts share. See `cached`.
tools=${XDG_CACHE_HOME:-~/.cache}/tandem

# Prints each argument on a line of its own.
say() { printf '%s\n' "$@"; }
fail() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# Reports a wrong command line, followed by the script's own `usage`.
usage_error() {
    printf '%s: %s\n\n' "${0##*/}" "$1" >&2
    usage >&2
    exit 2
}

# Keeps the processes that a script starts away from a cluster that the caller's environment names.
unset_cluster_variables() { unset TANDEM_URL TANDEM_JOIN TANDEM_VOTER TANDEM_WITNESS TANDEM_ADVERTISE TANDEM_TEST_URL; }
# No script needs the credentials of the caller's cluster.
unset TANDEM_SECRET TANDEM_TOKEN TANDEM_TOKEN_FILE TANDEM_CA TANDEM_TLS_CERT TANDEM_TLS_KEY TANDEM_PROXY

# Asks a node on this machine: directly, also where http_proxy is set.
ask() { curl --silent --noproxy '*' "$@"; }

# Keeps the programs that a test starts from sending loopback requests to the caller's proxy. Downloads still use it.
bypass_proxy_for_loopback() {
    local hosts=${no_proxy:-${NO_PROXY:-}}
    # The wildcard only works alone.
    [[ $hosts == '*' ]] || hosts=127.0.0.1,localhost${hosts:+,$hosts}
    export no_proxy=$hosts NO_PROXY=$hosts
}

# The same in a terminal and in a pipe: with other settings, everything would be compiled again.
# The scripts rely on the native build system's files, such as its single test program. Swift 6.4 defaults to another.
build_settings=(--no-color-diagnostics --build-system native)

# The build that deploy/run and deploy/test share. The optimizer would take most of its time. It has the run-time checks
# of a debug build, but the release configuration compiles each module in one job instead of in many batches, and omits
# the argument parser's self-checks, which take most of a short process's CPU time.
quick_scratch=$root/.build-run
quick_settings=(--configuration release -debug-info-format none -Xswiftc -Onone -Xswiftc -enforce-exclusivity=checked
    -Xswiftc -enable-testing -Xswiftc -no-emit-module-separately-wmo -Xswiftc -use-ld=lld)

# Runs `swift build`, and shortens its output to one line of progress and the diagnostics.
# Usage: build_with_progress LABEL [OPTION ...]
build_with_progress() { swift build --package-path "$root" "${build_settings[@]}" "${@:2}" 2>&1 | show_progress "$1"; }

show_progress() {
    local line began=$SECONDS shown=$SECONDS line_break=$'\n'
    local routine='^(\[[0-9]+/|Building |Build (of .* )?complete|Fetch|Comput|Updat|Creating working|Working copy|$)'
    printf '%s ...' "$1"
    while IFS= read -r line; do
        if [[ ! $line =~ $routine ]]; then
            say "$line_break$line"
            line_break=''
        elif [[ -t 1 ]]; then
            printf '\r\e[K%.79s' "$1 ... $line"
            line_break=$'\n'
        elif ((SECONDS - shown >= 10)); then
            shown=$SECONDS line_break=$'\n'
            printf .
        fi
    done
    [[ ! -t 1 ]] || printf '\r\e[K%s ...' "$1"
    say " $((SECONDS - began)) s"
}

# How the programs that people install are built: faster than by `swift build` alone, and slower to build.
# Without the last flag, the compiler would keep an instrumented object file when it should use the profile.
program_scratch=$root/.build-package
program_settings=("${build_settings[@]}" --package-path "$root" --scratch-path "$program_scratch"
    --configuration release --static-swift-stdlib -Xswiftc -cross-module-optimization
    -Xswiftc -Xfrontend -Xswiftc -disable-incremental-llvm-codegen)

# Makes later builds use the listed versions of the Swift packages, instead of the newest that Package.swift allows.
# Package.resolved can't do that, because its commit IDs don't exist in every mirror.
dependencies_file=$root/deploy/dependencies.txt
use_exact_dependencies() {
    TANDEM_EXACT_VERSIONS=$(<"$dependencies_file")
    export TANDEM_EXACT_VERSIONS
}

# Adds profile-guided optimization to program_settings. Unless these sources have a profile, it first builds an
# instrumented program and runs the training loads. Swift 6.3's driver drops these flags, so they go to the frontend.
use_profile() {
    local sources profile counts=$program_scratch/profiles/counts
    sources=$(cd "$root" && find Package.swift Sources Tests/Benchmarks/training.py -type f -not -name '*.pyc' -print0 |
        sort -z | xargs -0 sha256sum | cat - "$dependencies_file" <(swift --version 2>&1) | sha256sum)
    profile=$program_scratch/profiles/${sources:0:16}.profdata
    if [[ ! -f $profile ]]; then
        say 'Building an instrumented program, to find the hot paths ...'
        swift build "${program_settings[@]}" --product tandem \
            -Xswiftc -Xfrontend -Xswiftc -ir-profile-generate -Xswiftc -Xclang-linker -Xswiftc -fprofile-generate
        rm -rf "$program_scratch/profiles"
        say 'Running the training loads on the loopback address ...'
        (unset_cluster_variables && LLVM_PROFILE_FILE=$counts/%p.profraw \
            python3 -B "$root/Tests/Benchmarks/training.py" "$program_scratch/release/tandem") ||
            fail 'the training failed (see above). deploy/package --no-training builds a slower program without it.'
        # The system's llvm-profdata may be too old for this compiler's format.
        "$(swift_toolchain)/bin/llvm-profdata" merge "$counts"/*.profraw --output "$counts/merged"
        mv "$counts/merged" "$profile"
        rm -r "$counts"
    fi
    program_settings+=(-Xswiftc -Xfrontend -Xswiftc "-ir-profile-use=$profile")
}

# What a build needs, as FILE=DEBIAN_PACKAGE. Nodes and tests read the zone data.
build_requirements=(
    ld=binutils curl=curl gcc=gcc git=git stdio.h=libc6-dev libstdc++.so=g++
    curl/curl.h=libcurl4-gnutls-dev gnutls/gnutls.h=libgnutls28-dev microhttpd.h=libmicrohttpd-dev
    sqlite3.h=libsqlite3-dev unicase.h=libunistring-dev yaml.h=libyaml-dev zlib.h=zlib1g-dev
    /usr/share/zoneinfo/UTC=tzdata
)
build_packages=("${build_requirements[@]#*=}")
# What deploy/package needs in addition.
packaging_packages=(build-essential debhelper jq libnats-dev patchelf pkg-config python3 wrk)

has_apt() { hash dpkg-query apt-get 2>/dev/null; }

# Installs the named Debian packages that are missing, and never removes one. Without apt, it only lists them.
need_packages() {
    local missing=() package
    if ! has_apt; then
        say "This system has no apt. Assuming that equivalents of these Debian packages are installed: $*" >&2
        return 0
    fi
    for package in "$@"; do
        [[ $(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null) == installed ]] ||
            missing+=("$package")
    done
    ((${#missing[@]})) || return 0

    local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300)
    if ((EUID != 0)); then
        command -v sudo >/dev/null || fail "packages are missing. As root, run: apt-get install ${missing[*]}"
        apt=(sudo "${apt[@]}")
    fi
    say "Installing Debian packages: ${missing[*]}"
    local install=("${apt[@]}" install --yes --no-remove --no-install-recommends "${missing[@]}") output
    # Package lists may be old or missing; an update is tried once, and only then.
    "${install[@]}" &>/dev/null && return 0
    "${apt[@]}" update >/dev/null || fail "apt-get update failed (see above); packages still missing: ${missing[*]}"
    output=$("${install[@]}" 2>&1) || fail "apt-get failed:
$output
This script never removes a package. To decide for yourself, run as root: apt-get install ${missing[*]}"
}

# Whether the header, library, file or program $1 is installed.
has_file() {
    case $1 in
    *.h) gcc -E -include "$1" -x c /dev/null &>/dev/null ;;
    *.so) [[ $(gcc -print-file-name="$1" 2>/dev/null) == /* ]] ;;
    /*) [[ -e $1 ]] ;;
    *) hash "$1" 2>/dev/null ;;
    esac
}

# Installs a package only if its file is missing, because another one, such as libcurl4-openssl-dev, may provide it.
# Usage: need_files FILE=DEBIAN_PACKAGE ...
need_files() {
    local requirement missing=()
    for requirement in "$@"; do has_file "${requirement%=*}" || missing+=("$requirement"); done
    ((${#missing[@]})) || return 0
    has_apt || fail "not found: ${missing[*]%=*}. Install the equivalents of these Debian packages: ${missing[*]#*=}"
    need_packages "${missing[@]#*=}"
}

# Ends the script on a machine that can't build Tandem.
fail_with_trial() {
    fail "$1
To try Tandem in Docker instead, as docs/operate/containers.md describes, run:
  docker compose --file deploy/docker/try.yaml up --wait"
}

# Call this first, because the bash of macOS can't run the rest of a script.
need_linux() { [[ $(uname -s) == Linux ]] || fail_with_trial "Tandem's server builds and runs only on Linux."; }

# Ends the script where no Swift of version 6.3 or newer is found.
need_swift() {
    local found=none
    if command -v swift >/dev/null; then
        found=$(swift --version 2>/dev/null | sed -n 's/.*Swift version \([0-9]*\.[0-9]*\).*/\1/p' | head -n 1)
    fi
    [[ $found =~ ^([0-9]+)\.([0-9]+)$ ]] &&
        ((BASH_REMATCH[1] > 6 || (BASH_REMATCH[1] == 6 && BASH_REMATCH[2] >= 3))) && return 0
    fail_with_trial "Swift 6.3 or newer is required; found: ${found:-an unknown version}.
Install it from https://www.swift.org/install/linux/ and check that \`swift --version\` works."
}

# Prints the toolchain's usr directory. The path of `swift` does not tell, because it can be a proxy such as swiftly's.
swift_toolchain() { swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift".*|\1|p'; }

# Installs or checks everything that a build requires. It first checks what apt can't fix, so as not to install in vain.
need_build_tools() {
    need_recent_libcurl
    need_swift
    need_libraries
}

need_libraries() {
    # Without a compiler, every header would seem to be missing.
    need_files gcc=gcc stdio.h=libc6-dev
    need_files "${build_requirements[@]}"
    need_recent_libcurl
}

# Prints the text of the macro $1, from the C source on standard input.
macro_text() { sed -n "s/^#define $1 \"\(.*\)\"$/\1/p"; }

# Prints the version of libcurl's headers, or else of those that apt would install. Prints nothing if neither is known.
libcurl_version() {
    if has_file curl/curlver.h; then
        gcc -E -dM -include curl/curlver.h -x c /dev/null | macro_text LIBCURL_VERSION
    elif has_apt; then
        LC_ALL=C apt-cache policy libcurl4-gnutls-dev | sed -n 's/^ *Candidate: \([0-9.]*\).*/\1/p'
    fi
}

# Of all libraries, only libcurl is too old on a supported distribution. The compiler would say so only after minutes.
need_recent_libcurl() {
    local found required
    found=$(libcurl_version)
    [[ -n $found ]] || return 0
    required=$(macro_text CCURL_VERSION_MIN <"$root/Sources/System/CCurl/include/CCurl.h")
    ! say "$required" "$found" | sort --version-sort --check=quiet || return 0
    fail_with_trial "libcurl $found is too old: building Tandem requires $required or newer.
\"Older systems\" in docs/CONTRIBUTING.md shows how to build with another libcurl."
}

# Adds tandem-gateway to later builds.
need_libnats() {
    need_files nats/nats.h=libnats-dev
    export WITH_LIBNATS=1
}

# Prints the Debian mirror that this machine uses.
debian_mirror() {
    # shellcheck disable=SC2016 # apt-get expands the format.
    apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | sed -n 1p
}

# Prints a checksum of the names, modes and sizes of the files in the cache entry $1. It omits the files that were
# written after the installation, so a changed file counts as missing, and an added one does no harm.
describe_entry() {
    find "$1" ! -type d ! -newer "$1.complete" -printf '%P %M %s %l\n' | LC_ALL=C sort | sha256sum
}

# Sets `installed` to the cache's directory for these versions of a tool. If that is missing or damaged, it first runs
# `INSTALLER [ARGUMENT ...]` to fill it. The lock makes other processes wait for that.
# Usage: cached NAME VERSIONS INSTALLER [ARGUMENT ...]
cached() {
    local key
    # Most installations contain their own path.
    key=$(say "$tools $MACHTYPE" "$2" | sha256sum)
    installed=$tools/$1-${key:0:12}
    { mkdir -p "$tools" && touch "$installed.lock"; } || fail "cannot write to $tools. Set XDG_CACHE_HOME to move it."
    (
        flock 9 || exit
        if [[ -d $installed && -f $installed.complete ]]; then
            [[ $(describe_entry "$installed") != "$(<"$installed.complete")" ]] || exit 0
            say "Replacing $installed, which is damaged" >&2
        fi
        rm -rf --one-file-system "$installed.complete" "$installed" && mkdir "$installed" && "${@:3}" 9>&- &&
            describe_entry "$installed" >"$installed.complete"
    ) 9>"$installed.lock" || fail "cannot install $1 (see above)"
}

# Prints what stands for the version of a Debian package that is only known after a download: it is renewed monthly.
debian_snapshot() { date --utc +%Y-%m; }

# Unpacks a package of another Debian release, without its dependencies, and adds its programs to PATH.
# Usage: need_debian_program RELEASE PACKAGE
need_debian_program() {
    cached "$2-$1" "$(debian_snapshot)" unpack_debian_program "$1" "$2"
    PATH=$installed/usr/sbin:$installed/usr/bin:$PATH
}

unpack_debian_program() {
    need_packages debian-archive-keyring
    say "Unpacking $2 of Debian $1"
    cd "$installed" && mkdir -p lists/partial || return
    say "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror) $1 main" >sources.list
    # With its own lists, apt leaves the machine's state alone.
    local apt=(apt-get -qq -o "Dir::Etc::SourceList=$installed/sources.list" -o Dir::Etc::SourceParts=-
        -o "Dir::State::Lists=$installed/lists" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
        -o Acquire::Languages=none)
    "${apt[@]}" update && "${apt[@]}" download "$2/$1" && dpkg-deb --extract ./*.deb . && rm -r lists ./*.deb
}

# Puts the newest NATS in Debian on the PATH. If that can't be downloaded or run, this system's own has to do.
need_nats_server() {
    # Debian installs it outside the PATH of ordinary users.
    PATH+=:/usr/sbin
    if has_apt && (need_debian_program forky nats-server && nats-server --version >/dev/null); then
        need_debian_program forky nats-server
        return 0
    fi
    hash nats-server 2>/dev/null || need_packages nats-server
    hash nats-server 2>/dev/null || fail 'nats-server is not on the PATH. Install version 2.12.3 or newer.'
    say "Using this system's $(nats-server --version). Gateways require 2.12.3." >&2
}

need_python() { python3 -c 'import ensurepip' 2>/dev/null || need_packages python3-venv; }

# Sets `installed` to a virtual environment with these PyPI packages. Pass --no-compile if they run only a few times.
# Usage: need_python_tools NAME REQUIREMENT ...
need_python_tools() {
    local python
    # An environment from a cache has only a link to Python.
    need_python
    python=$(python3 -c 'import sys; print(sys.base_prefix, sys.version)')
    cached "$1" "$python ${*:2}" install_python_packages "${@:2}"
    # Python would otherwise rewrite files of the entry, which counts as damage.
    export PYTHONDONTWRITEBYTECODE=1
}

install_python_packages() {
    say "Installing Python packages: $*"
    python3 -m venv "$installed" && "$installed/bin/pip" install --quiet --disable-pip-version-check "$@"
}

# Sets `installed` to a prefix with these conda-forge packages, and adds them to PATH.
# Usage: need_conda_tools NAME PACKAGE ...
need_conda_tools() {
    cached "$1" "${*:2}" install_conda_packages "${@:2}"
    installed+=/prefix
    PATH=$installed/bin:$PATH
    export PYTHONDONTWRITEBYTECODE=1
}

install_conda_packages() {
    command -v micromamba >/dev/null ||
        fail "micromamba is required to install $*. See https://mamba.readthedocs.io to install it."
    say "Installing conda-forge packages: $*"
    # With hard links, damage to a file would also reach micromamba's own copy, and survive the next installation.
    micromamba create --quiet --yes --always-copy --prefix "$installed/prefix" --override-channels \
        --channel conda-forge "$@"
}

# Whether something listens on port $1 of this machine's loopback.
port_taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
