{{- with .Values.secret.contents }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tandem.name" $ }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "tandem.labels" $ | nindent 4 }}
data:
  tandem.secret: {{ b64enc . }}
{{- end }}
