{{- /* The voters record here that the cluster has formed: see start-voter.sh. */}}
{{- if and .Values.bootstrap (not .Values.gateway.nats) }}
{{- $name := include "tandem.name" . }}
{{- $labels := include "tandem.labels" . | fromYaml }}
{{- $metadata := dict "name" (print $name "-cluster") "namespace" .Release.Namespace "labels" $labels }}
apiVersion: v1
kind: ConfigMap
metadata: {{ toJson $metadata }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{ toJson $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ toJson $metadata }}
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $metadata.name }}], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ toJson $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $metadata.name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $metadata.name }}, namespace: {{ .Release.Namespace | quote }} }
{{- end }}
