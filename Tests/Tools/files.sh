# Selects the files for deploy/lint and deploy/format. Sourced, not run.
# shellcheck shell=bash disable=SC2034 source=Tests/Tools/install.sh
source "$(dirname "${BASH_SOURCE[0]}")/install.sh"

swift_files=() c_files=() shell_files=() python_files=() javascript_files=() exempt_files=()

# Requires need_python_linters.
ruff() { "$linters/ruff" --config "$root/Tests/Tools/ruff.toml" "$@"; }

# Sorts the files below the given paths (default: the whole project) into the arrays above, by extension or shebang.
select_files() {
    local paths=() path file shebang exempt
    for path in "$@"; do
        [[ -e $path ]] || fail "no such file or directory: $path. See --help."
        paths+=("$(realpath --relative-base="$root" -- "$path")")
    done
    cd "$root" || exit
    (($#)) || paths=(Package.swift .ci Sources Tests deploy docs)
    exempt=$'\n'$(<Tests/Tools/lint-exempt.txt)$'\n'
    while IFS= read -r -d '' file; do
        file=${file#./}
        if [[ $exempt == *$'\n'"$file"$'\n'* ]]; then
            exempt_files+=("$file")
            continue
        fi
        case $file in
        *.swift) swift_files+=("$file") ;;
        *.c | *.h) c_files+=("$file") ;;
        *.sh) shell_files+=("$file") ;;
        *.py) python_files+=("$file") ;;
        *.js | *.mjs) javascript_files+=("$file") ;;
        *)
            LC_ALL=C read -r -n 80 shebang <"$file" || true
            case $shebang in
            '#!'*python*) python_files+=("$file") ;;
            '#!'*sh | '#!'*'sh '*) shell_files+=("$file") ;;
            esac
            ;;
        esac
    done < <(find "${paths[@]}" \( -name '.build*' -o -name .git -o -name __pycache__ \) -prune -o -type f -print0)
}
