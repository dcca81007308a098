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

need_shell_linter() { command -v shellcheck >/dev/null || need_packages shellcheck; }

need_javascript_linters() { need_packages eslint node-typescript; }

# Sets `linters` to the directory of their programs. mypy needs the types of what the Python package imports.
need_python_linters() {
    need_python_tools lint --no-compile ruff==0.17.8 mypy==2.5.0 aiohttp==3.14.5 pytest==9.2.0
    # shellcheck disable=SC2034 # For the caller.
    linters=$installed/bin
}

# Installs the packages of the pytest suites, or only those that match the regular expression PYTEST_PACKAGES.
need_pytest() {
    local requirements
    mapfile -t requirements < <(grep -E "^(${PYTEST_PACKAGES:-.+})==" "$root/Tests/Pytest/requirements.txt")
    need_python_tools pytest "${requirements[@]}"
}

need_schemathesis() { need_python_tools schemathesis --no-compile schemathesis==4.32.5; }

need_traefik() { need_conda_tools traefik traefik=3; }

# Caddy retries after a 503 since 2.11.3.
need_caddy() { need_debian_program forky caddy; }

# Adds PostgreSQL to PATH, and sets `installed` to a virtual environment with Django.
need_django() {
    local path packages=(aiohttp==3.14.5 django==6.1.4 django-configurations==2.5.1 flask==3.1.3 gevent==26.9.0
        'psycopg[binary,pool]==3.3.11' pytest==9.2.0 pytest-django==4.14.0 sentry-sdk==3.1.0 sqlalchemy==2.1.10)
    need_conda_tools postgresql postgresql=18
    if has_slow_tests; then
        need_traefik
        packages+=(gunicorn==27.0.1 uvicorn==0.58.0 wagtail==8.1.1)
    fi
    path=$PATH
    # django-configurations does not load in Python 3.15.
    need_conda_tools django-python python=3.14
    need_python_tools django "${packages[@]}"
    PATH=$path
}

# Sets `debian_system` to a minimal system of the Debian release $1, such as bookworm.
need_debian() {
    cached "debian-$1" "$(debian_snapshot) $(debian_mirror) $(apt-config dump Acquire)" bootstrap_debian "$1"
    # shellcheck disable=SC2034 # For the caller.
    debian_system=$installed
}

bootstrap_debian() {
    local mirror output
    need_packages debian-archive-keyring debootstrap
    say "Bootstrapping Debian $1 ..."
    mirror=$(debian_mirror)
    output=$(debootstrap --variant=minbase "$1" "$installed" ${mirror:+"$mirror"}) ||
        fail "debootstrap failed: $(tail -n 5 <<<"$output")"
    rm -f "$installed"/var/cache/apt/archives/*.deb
    # The host may reach its mirror only through a proxy.
    apt-config dump Acquire >"$installed/etc/apt/apt.conf.d/90host"
}

# Unpacks Debian packages into `installed`. Installing them would start their services, or replace the machine's own.
# Usage: need_daemons NAME PACKAGE ...
need_daemons() {
    local plan packages
    plan=$(apt-get install --simulate --reinstall --no-install-recommends "${@:2}") ||
        fail "apt-get cannot find the packages; run apt-get update and try again"
    # These include the dependencies that this machine lacks.
    mapfile -t packages < <(sed -nE 's/^Inst ([^ ]+) [^(]*\(([^ ]+) .*/\1=\2/p' <<<"$plan" | sort)
    cached "$1" "${packages[*]}" unpack_debian_packages "${packages[@]}"
}

unpack_debian_packages() {
    local archive
    say "Unpacking Debian packages: ${*%=*}"
    cd "$installed" || return
    apt-get download -qq "$@" || fail "apt-get cannot download the packages; run apt-get update and try again"
    for archive in ./*.deb; do dpkg-deb --extract "$archive" . && rm "$archive" || return; done
}

# Adds prometheus and promtool to PATH.
need_prometheus() {
    need_daemons prometheus prometheus
    PATH=$installed/usr/bin:$PATH
}
