# Starts a voter. Usage: sh start-voter.sh SERVICE_URL VOTER_LIST
# shellcheck shell=sh

# The Service routes only to ready pods, so a response means that the cluster exists. A pod with an empty volume then
# replaces its former self, and a pod with data ignores these options. Deciding this here keeps the pod template
# unchanged after a volume is lost: a rollout would restart a healthy voter first, and lose the majority.
if tandem member list --url "$1" --timeout 3s >/dev/null; then
    exec tandem serve --join "$1" --rejoin
fi
echo "No voter is ready at $1; starting with the initial member list." >&2
TANDEM_VOTER=$2 exec tandem serve
