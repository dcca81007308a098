# Makes the archive that runs on any Linux. Sourced by deploy/package, not run.
# shellcheck shell=bash disable=SC2154

archive_glibc=2.34
# conda-forge builds its libraries for old systems, unlike Debian. It chooses their dependencies' newest versions.
archive_packages=(gnutls=3.8.13 libcurl=8.23.0 libmicrohttpd=1.0.10 libsqlite=3.54.1 libstdcxx libzlib yaml)

# Sets archive_prefix.
need_archive_libraries() {
    local platform=64 packages
    [[ $(uname -m) == x86_64 ]] || platform=$(uname -m)
    packages=("${archive_packages[@]}" "sysroot_linux-$platform=$archive_glibc")
    cached archive "${packages[*]}" install_archive_libraries "${packages[@]}"
    archive_prefix=$installed/prefix
}

install_archive_libraries() {
    # Only the downloaded packages have the licenses.
    export CONDA_PKGS_DIRS=$installed/packages
    # The libraries look for optional settings below their prefix, so only root must be able to create it.
    install_conda_packages --relocate-prefix /usr/lib/tandem "$@"
}

# Builds the program, links it for the archive, and copies it to $1. The Debian package's program has the same objects.
build_portable_program() {
    local libraries=$program_scratch/portable-libraries
    need_archive_libraries
    mkdir -p "$libraries"
    # Debian's libcurl has a name and symbol versions of its own, and its libm has a newer version of hypotf.
    ln --symbolic --force "$archive_prefix/lib/libcurl.so" "$libraries/libcurl.so"
    ln --symbolic --force "$archive_prefix"/*-conda-linux-gnu/sysroot/lib64/libm.so.6 "$libraries/libm.so"
    swift build "${program_settings[@]}" --product tandem -Xlinker "-L$libraries"
    cp "$(swift build "${program_settings[@]}" --show-bin-path)/tandem" "$1"
}

# Copies the licenses of the package that has the library $1 to the directory $2, and prints a line that describes it.
copy_library_license() {
    local record name cache file
    record=$(grep --files-with-matches --fixed-strings "\"lib/$1\"" "$archive_prefix"/conda-meta/*.json) ||
        fail "no package in $archive_prefix has $1"
    name=$(jq --raw-output .name "$record")
    cache=$(jq --raw-output .extracted_package_dir "$record")
    mkdir -p "$2/$name"
    [[ ! -d $cache/info/licenses ]] || cp --recursive "$cache/info/licenses/." "$2/$name/"
    while read -r file; do
        cp "$archive_prefix/$file" "$2/$name/"
    done < <(jq --raw-output '.files[] | select(startswith("share/licenses/"))' "$record")
    case $name in
    libgcc | libstdcxx | libunistring | gmp | libidn2) cp /usr/share/common-licenses/GPL-3 "$2/$name/" ;;
    libsqlite) say 'SQLite is in the public domain.' >"$2/$name/LICENSE" ;;
    esac
    [[ -n $(ls "$2/$name") ]] || fail "found no license of $name in $cache"
    jq --raw-output '"\(.name) \(.version) \(.build): \(.license)"' "$record"
}

# Fails if one of these files needs a newer glibc than the archive promises.
require_portable() {
    local file needed
    for file in "$@"; do
        needed=$(objdump --private-headers "$file" | sed -n 's/.* GLIBC_\([0-9.]*\)$/\1/p' | sort -V | tail -n 1)
        say "$needed" "$archive_glibc" | sort --version-sort --check=quiet ||
            fail "${file##*/} needs glibc $needed, but the archive promises $archive_glibc. Build it on Debian 12."
    done
}

# Usage: make_archive PROGRAM DIRECTORY_OF_THE_DEBIAN_PACKAGE OUTPUT
make_archive() {
    local name library tree=$program_scratch/archive
    name=$(basename "$3" .tar.gz)
    local program=$tree/usr/bin/tandem libraries=$tree/usr/lib/tandem licenses=$tree/usr/share/doc/tandem/licenses
    rm -rf "$tree"
    cp --archive "$2" "$tree"
    rm -r "$tree/DEBIAN"
    install -D -m 644 "$tree/usr/share/tandem/tandem.default" "$tree/etc/default/tandem"
    mkdir -p "$libraries"
    strip -o "$program" "$1"
    while read -r library; do
        strip --strip-unneeded -o "$libraries/$library" "$archive_prefix/lib/$library"
        copy_library_license "$library" "$licenses"
    done < <(LD_LIBRARY_PATH=$archive_prefix/lib ldd "$program" |
        awk -v prefix="$archive_prefix/" 'index($3, prefix) == 1 { print $1 }') >"$tree/libraries"
    {
        say "The files in usr/lib/tandem are conda-forge's builds of these libraries, without their debug symbols." \
            'The recipe in each conda-forge package names its source code. You may replace them with other builds.' ''
        sort --unique "$tree/libraries"
    } >"$licenses/README"
    rm "$tree/libraries"
    # The loader ignores $ORIGIN in a program that has file capabilities.
    # shellcheck disable=SC2016 # The loader expands it.
    patchelf --set-rpath '$ORIGIN/../lib/tandem:/usr/lib/tandem' "$program"
    require_portable "$program" "$libraries"/*
    tar --create --gzip --file "$3" --directory "$tree" --transform "s,^\.,$name," --sort=name \
        --owner=0 --group=0 --numeric-owner --mode=u+w,go-w,a+rX --mtime="@$SOURCE_DATE_EPOCH" .
}
