{{- /* Rejects values that the schema cannot check. Renders nothing. */}}
{{- $name := include "tandem.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,46}$" $name) }}
{{- fail (printf "Choose another release name: %s must start with a letter, and have no dots and at most 47 characters." $name) }}
{{- end }}
{{- if not .Values.image.repository }}
{{- fail "Set image.repository to the image that you built from deploy/docker/Dockerfile." }}
{{- end }}
{{- /* Helm deletes a Secret that an earlier revision has created, unless it has this annotation. */}}
{{- $annotations := lookup "v1" "Secret" .Release.Namespace $name | dig "metadata" "annotations" dict }}
{{- $isOwned := eq (get $annotations "meta.helm.sh/release-name") .Release.Name }}
{{- if and $isOwned (ne (get $annotations "helm.sh/resource-policy") "keep") }}
{{- fail (printf "This upgrade would delete the cluster's secret. Run `kubectl --namespace %s annotate secret %s helm.sh/resource-policy=keep`, then pass --set secret.contents=,secret.existing=%s." .Release.Namespace $name $name) }}
{{- end }}
{{- if or .Values.secret.contents (not .Values.secret.existing) }}
{{- fail "Store the file of `tandem secret new` with `kubectl create secret generic NAME --from-file=tandem.secret`, then pass --set secret.contents=,secret.existing=NAME. If Helm stored the secret, a rollback would undo its rotation." }}
{{- end }}
{{- range list "StatefulSet" "Deployment" }}
{{- range lookup "apps/v1" . $.Release.Namespace $name | dig "spec" "template" "spec" "volumes" list }}
{{- if and (eq .name "secret") (ne (dig "secret" "secretName" "" .) $.Values.secret.existing) }}
{{- fail (printf "The name of the Secret is fixed, so that no rollback returns to an old one. Set secret.existing=%s, and replace its contents." .secret.secretName) }}
{{- end }}
{{- end }}
{{- end }}
{{- range keys .Values.env }}
{{- if regexMatch "^TANDEM_(ID|LISTEN|ADVERTISE|DATA|SECRET|HOST|VOTER|WITNESS|JOIN|REJOIN|LEARNER|NATS|PARTITIONS)$" . }}
{{- fail (printf "Remove env.%s: the chart controls this option. See the values hosts, secret, voters, readReplicas and gateway." .) }}
{{- end }}
{{- end }}
{{- if and .Values.providers (not .Values.audiences) }}
{{- fail "Set audiences to the claim aud of the providers' tokens; see docs/operate/identity-providers.md." }}
{{- end }}
{{- if ne (empty .Values.gateway.nats) (empty .Values.gateway.partitions) }}
{{- fail "Set both gateway.nats and gateway.partitions; see docs/operate/gateway.md." }}
{{- end }}
{{- if and .Values.gateway.nats (not (.Values.env).TANDEM_SERVER_SIZE) }}
{{- fail "Set env.TANDEM_SERVER_SIZE to the max_file_store of the smallest NATS server, such as 100GiB." }}
{{- end }}
{{- if and (not .Values.gateway.nats) (lookup "apps/v1" "Deployment" .Release.Namespace $name) }}
{{- fail "This release has gateways. Keep gateway.nats, or install a cluster as another release." }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if $.Values.gateway.nats }}
{{- fail "gateway.nats would remove this release's cluster. Install the gateways as another release." }}
{{- end }}
{{- $voters := dig "metadata" "annotations" "tandem/voters" $.Values.voters . | int }}
{{- $ready := dig "status" "readyReplicas" 0 . | int }}
{{- if ne $voters (int $.Values.voters) }}
{{- fail (printf "The number of voters is fixed at installation. Set voters=%d, and use readReplicas to add nodes." $voters) }}
{{- end }}
{{- /* A rolling update ignores the disruption budget, and can restart a ready pod before an unready one. */}}
{{- if and (eq $.Values.updateStrategy "RollingUpdate") (lt $ready $voters) (eq $ready (div $voters 2 | add1 | int)) }}
{{- fail (printf "Only %d of %d voters are ready, so a rolling update could lose the majority. Repair the others first, or set updateStrategy=OnDelete and delete the unready pods first." $ready $voters) }}
{{- end }}
{{- end }}
