# What the make-* scripts share: a secured cluster of a released program. Sourced, not run.
# Besides the files that `make` describes, an archive has the secret, credentials, a backup, responses.json (what the
# released program returned at the end) and time.txt (when that was).
# shellcheck shell=bash
program=$(realpath "$1") commit=$2
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export LC_ALL=C.UTF-8
# Nothing calls this URL, because the push consumers are paused or have no messages.
hooks=http://127.0.0.1:24819
declare -A pids=()

# Sends a request as the administrator. Usage: call METHOD TARGET [BODY [CURL_OPTION ...]]
call() {
    curl --silent --show-error --fail-with-body --noproxy '*' --max-time 20 --cacert secret.ca.pem \
        --header "Authorization: Bearer $(<admin.token)" --header 'Content-Type: application/json' \
        --request "$1" "$url$2" ${3:+--data "$3"} "${@:4}"
}

# Repeats a command until it succeeds, for a minute at most.
await() {
    local deadline=$((SECONDS + 60))
    until "$@" &>/dev/null; do
        ((SECONDS < deadline)) || { echo "timed out: $*" >&2 && exit 1; }
        sleep 0.1
    done
}

send() { call POST /messages "{\"sender\":\"shop\",\"recipient\":\"$1\",\"content\":$2}" | jq .id; }
lease() { call POST "/consumers/$1/lease" '{}' | jq --raw-output --exit-status '.deliveries[0].lease'; }
settle() { call POST "/consumers/$1/$2" "{\"leases\":[\"$3\"]${4:+,$4}}"; }

start_cluster() { # FIRST_PORT NODE ...
    local port=$1 node kind members=()
    url=https://127.0.0.1:$port pids=()
    for node in "${@:2}"; do
        kind=voter
        [[ $node != w ]] || kind=witness members+=(--min-copies 1)
        members+=("--$kind" "$node=https://127.0.0.1:$port")
        echo "$node $kind $((port++))" >>nodes.txt
    done
    while read -r node kind port; do
        "$program" serve --id "$node" --listen "127.0.0.1:$port" --data "$node" --segment-size 64KiB --reserve 64KiB \
            --secret secret --push-to "$hooks" --election-timeout 1s --log-level error "${members[@]}" &
        pids[$node]=$!
    done <nodes.txt
    await call PUT /consumers/defaults '{}'
}

has_snapshots() {
    local node
    for node in "${!pids[@]}"; do [[ $node == w || -s $node/base ]] || return 1; done
}

has_message() { call GET "/messages?recipient=$1" | jq --exit-status '.messages[0]'; }

is_gone() { ! call GET "/messages/$1"; }

compact() {
    local number last
    call POST /messages '{"sender":"shop","recipient":"bulk","content":"with a key"}' --header 'Idempotency-Key: once' |
        jq .id >removed.txt
    for ((number = 0; number < 30; number++)); do last=$(send bulk "\"$(printf '%020000d' "$number")\""); done
    call POST /consumers/bulk/ack "{\"through\":$last}"
    await has_snapshots
    await is_gone "$(<removed.txt)"
    # A later pass would change the responses that `record` keeps.
    await is_gone "$last"
}

record() { # TARGET ...
    local target
    for target in "$@"; do
        call GET "$target" | jq --arg target "$target" '{($target): .}'
    done | jq --slurp add >responses.json
    call GET '/messages?limit=1000' >messages.json
    "$program" backup backup --url "$url" --secret secret
    date +%s >time.txt
}

# Starts a cluster, calls the script's function `fill`, and archives the result.
archive() { # NAME SIGNAL FIRST_PORT NODE ...
    directory=$(mktemp -d)
    cd "$directory" || exit
    "$program" secret new secret >admin.token
    start_cluster "${@:3}"
    fill >/dev/null
    kill "-$2" "${pids[@]}"
    wait
    pids=()
    tar --create --sort=name --owner=0 --group=0 --numeric-owner . | xz -9e >"$here/$1-$commit.tar.xz"
    rm -rf "$directory"
}

trap '((${#pids[@]} == 0)) || kill "${pids[@]}"' EXIT
