# Starts a voter. Usage: sh start-voter.sh SERVICE_URL VOTER_LIST
# With an empty VOTER_LIST, the pod never forms a new cluster.
# shellcheck shell=sh

# The Service routes only to ready pods, so a response means that the cluster exists. A pod with an empty volume then
# replaces its former self, and a pod with data ignores these options. Deciding this here keeps the pod template
# unchanged after a volume is lost: a rollout would restart a healthy voter first, and lose the majority.
trap 'exit 0' TERM
until tandem member list --url "$1" --timeout 3s >/dev/null; do
    if [ -n "$2" ]; then
        echo "No voter is ready at $1; starting with the initial member list." >&2
        TANDEM_VOTER=$2 exec tandem serve
    fi
    if [ -d "$TANDEM_DATA" ]; then break; fi
    echo "The chart's bootstrap value is false; waiting for a ready voter, or for restored data in $TANDEM_DATA." >&2
    sleep 1
done
exec tandem serve --join "$1" --rejoin
