{{- define "tandem.name" -}}
{{ .Release.Name }}{{ if not (contains "tandem" .Release.Name) }}-tandem{{ end }}
{{- end }}

{{- define "tandem.selector" -}}
app.kubernetes.io/name: tandem
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "tandem.labels" -}}
{{ include "tandem.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* What follows a pod's name in its URL. */}}
{{- define "tandem.peerSuffix" -}}
{{ include "tandem.name" . }}-peers.{{ .Release.Namespace }}.svc:12345
{{- end }}

{{- define "tandem.voters" -}}
{{- range $index := until (int .Values.voters) }}
{{- $pod := printf "%s-%d" (include "tandem.name" $) $index }}
{{- if $index }},{{ end }}{{ $pod }}=https://{{ $pod }}.{{ include "tandem.peerSuffix" $ }}
{{- end }}
{{- end }}

{{/* The kinds of pods, and the suffixes of their names, as JSON. */}}
{{- define "tandem.components" -}}
{{ empty .Values.gateway.nats | ternary (dict "voter" "" "read-replica" "-read") (dict "gateway" "") | toJson }}
{{- end }}
