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

{{- /* The values of the variables for identity providers, as JSON. */}}
{{- define "tandem.providerOptions" }}
{{- $issuers := list }}
{{- $keys := list }}
{{- $authorities := list }}
{{- $grants := list }}
{{- range $name, $provider := .Values.providers }}
{{- $issuers = append $issuers (print $name "=" $provider.issuer) }}
{{- with $provider.keys }}{{ $keys = append $keys (print $name "=" .) }}{{ end }}
{{- with $provider.ca }}{{ $authorities = append $authorities (print $name "=" .) }}{{ end }}
{{- range $provider.grants }}{{ $grants = append $grants (print $name "=" .) }}{{ end }}
{{- range $condition, $scopes := $provider.grantsIf }}
{{- $grants = append $grants (print $name ":" $condition "=" $scopes) }}
{{- end }}
{{- end }}
{{- range concat $issuers $keys $authorities $grants .Values.audiences }}
{{- if contains "," . }}
{{- fail (printf "Remove the comma from %s: it would separate two values. Separate scopes with spaces." .) }}
{{- end }}
{{- end }}
{{- dict "TANDEM_ISSUER" $issuers "TANDEM_ISSUER_KEYS" $keys "TANDEM_ISSUER_CA" $authorities "TANDEM_GRANT" $grants "TANDEM_AUDIENCE" .Values.audiences | toJson }}
{{- end }}
