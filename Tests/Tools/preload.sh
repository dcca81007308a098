# The common part of slow-disk and slow-link. Sourced, not run.
# shellcheck shell=bash source-path=SCRIPTDIR source=../../deploy/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../deploy/lib.sh"

# Compiles the C file next to the calling script, and runs a command with it. The library finds its directory in
# VARIABLE. If SETTING is not a directory, it becomes the target of the symbolic link NAME in one.
# Usage: exec_preloaded VARIABLE NAME SETTING COMMAND...
exec_preloaded() {
    [[ $# -ge 4 && $3 =~ ^([0-9][0-9.,]*|/.*)$ ]] ||
        fail 'expected milliseconds or an absolute directory, and then a command'
    local folder=$root/.build-test/${0##*/} directory=$3
    local library=$folder/${0##*/}.so
    if [[ ! $library -nt $0.c ]]; then
        mkdir -p "$folder"
        # Several nodes may start at once, so each one compiles its own copy.
        clang -shared -fPIC -O1 -Wall -Werror -o "$library.$$" "$0.c"
        mv "$library.$$" "$library"
    fi
    if [[ $3 != /* ]]; then
        directory=$folder/$3
        mkdir -p "$directory"
        ln -sfn "$3" "$directory/$2"
    fi
    # LD_PRELOAD splits a path at each space, but LD_LIBRARY_PATH does not.
    export LD_LIBRARY_PATH=$folder${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
    exec env "$1=$directory" "LD_PRELOAD=${library##*/}${LD_PRELOAD:+:$LD_PRELOAD}" "${@:4}"
}
