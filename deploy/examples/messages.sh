#!/usr/bin/env bash
# Sends and follows messages with curl:
#   messages.sh send alice bob "hello"
#   messages.sh follow bob last-id.txt   prints new messages; resumes after the id saved in last-id.txt
# TANDEM_URL is a comma-separated list of node URLs. A secured cluster needs https URLs, TANDEM_TOKEN and TANDEM_CA.
IFS=, read -ra nodes <<<"${TANDEM_URL:-http://127.0.0.1:12345,http://127.0.0.1:12346}"

# The token goes through a pipe, because other users can see a program's arguments.
request() {
    curl ${TANDEM_CA:+--cacert "$TANDEM_CA"} \
        --header @<(printf %s "${TANDEM_TOKEN:+Authorization: Bearer $TANDEM_TOKEN}") "$@"
    case $? in 60 | 77) printf '\n%s' "$untrusted" ;; esac
}
untrusted="Can't verify the node's certificate. Set TANDEM_CA to the cluster's CA file."

send() {
    local key node response deadline=$((SECONDS + 30))
    # Every attempt uses the same key, so the message is stored only once.
    key=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
    while ((SECONDS < deadline)); do
        for node in "${nodes[@]}"; do
            response=$(printf %s "$3" | request --silent --show-error --write-out ' %{http_code}' --max-time 10 \
                --url-query "sender=$1" --url-query "recipient=$2" --header "Idempotency-Key: $key" \
                --header 'Content-Type: text/plain' --data-binary @- "$node/messages" 2>&1)
            [[ $response == *"$untrusted" ]] && echo "$untrusted" >&2 && return 1
            case ${response: -3} in
                201) return 0 ;;
                429) sleep 1 ;;
                4??) echo "The message was rejected: ${response% *}" >&2 && return 1 ;;
            esac
        done
        sleep 0.2
    done
    echo "No node confirmed the message in 30 s; it may or may not be stored. Last error: ${response% *}" >&2
    return 1
}

follow() {
    local node line id last
    while :; do
        for node in "${nodes[@]}"; do
            last=$(cat "$2" 2>/dev/null)
            # read fails on a line without a newline, so a truncated message is skipped and requested again.
            while read -r line; do
                case $line in
                    '{"id":'*) echo "$line" && id=${line#*\"id\":} || return ;;
                    '{"gap":'*) id=${line#*\"through\":} ;; # messages up to this id were deleted
                    *'"status":4'*) break ;; # also when the token expires or is revoked
                    *) continue ;; # a keep-alive or a temporary error
                esac
                echo "${id%%[,\}]*}" >"$2.new" && mv "$2.new" "$2" || return
            done < <(request --silent --no-buffer --speed-time 30 --speed-limit 1 --url-query "recipient=$1" \
                --url-query "after=${last:-0}" "$node/messages?follow=true")
            # An error response need not end with a newline.
            case $line in
                *'"status":429'*) sleep 1 ;;
                *'"status":4'* | "$untrusted") echo "$line" >&2 && return 1 ;;
            esac
        done
        sleep 0.2
    done
}

"$@"
