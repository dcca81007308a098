{{- /* The URLs can have a password, which a Deployment would show to everybody who may view the namespace. */}}
{{- if .Values.gateway.nats }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tandem.name" . }}-nats
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "tandem.labels" . | nindent 4 }}
data:
  urls: {{ join "," .Values.gateway.nats | b64enc }}
{{- end }}
