# Starts a voter. Usage: sh start-voter.sh SERVICE_URL CONFIG_MAP_URL VOTER_LIST
# With an empty VOTER_LIST, the pod never forms a new cluster, and ignores CONFIG_MAP_URL.
# shellcheck shell=sh

service=$1 config_map=$2 voters=$3
account=/var/run/secrets/kubernetes.io/serviceaccount
marker=/etc/tandem-cluster/formed

# The Service routes only to ready pods, so a response means that the cluster exists.
has_ready_voter() { tandem member list --url "$service" --timeout 3s >/dev/null; }

# The ConfigMap outlasts the volumes. The chart renders it empty, so a usual upgrade or rollback does not reset it.
record_cluster() {
    until has_ready_voter 2>/dev/null; do sleep 1; done
    until printf 'Authorization: Bearer %s' "$(cat "$account/token")" |
        curl --silent --show-error --fail --output /dev/null --max-time 10 --noproxy '*' --cacert "$account/ca.crt" \
            --header @- --header 'Content-Type: application/merge-patch+json' --request PATCH \
            --data '{"data":{"formed":"true"}}' "$config_map"; do
        echo "Can't record in $config_map that the cluster has formed." \
            "Until then, the loss of all volumes would start an empty cluster. Retrying." >&2
        sleep 10
    done
}

# `helm upgrade --force-replace` and `kubectl replace` erase the record, and restart no pod.
keep_cluster_recorded() {
    while true; do
        [ -e "$marker" ] || record_cluster
        sleep 10
    done
}

trap 'exit 0' TERM
if [ -n "$voters" ]; then keep_cluster_recorded & fi

# If the cluster exists, a pod with an empty volume replaces its former self, and a pod with data ignores these options.
# Deciding this here keeps the pod template unchanged after a volume is lost: a rollout would restart a healthy voter
# first, and lose the majority.
until has_ready_voter; do
    if [ -n "$voters" ] && [ ! -e "$marker" ]; then
        echo "No voter is ready at $service; starting with the initial member list." >&2
        TANDEM_VOTER=$voters exec tandem serve
    fi
    if [ -d "$TANDEM_DATA" ]; then break; fi
    echo "The volume is empty, and this pod may not form a new cluster. Waiting for a ready voter, or for a backup" \
        "to be restored into $TANDEM_DATA: see \"Back up and restore\" in docs/operate/kubernetes.md." >&2
    sleep 1
done
exec tandem serve --join "$service" --rejoin
