{{- if not .Values.gateway.nats }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tandem.name" . }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "tandem.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node becomes ready only after it has reached its peers.
  publishNotReadyAddresses: true
  selector: {{- include "tandem.selector" . | nindent 4 }}
  ports: [{ name: https, port: 12345 }]
{{- end }}
{{- range $component, $suffix := include "tandem.components" . | fromJson }}
{{- if or (ne $component "read-replica") $.Values.readReplicas }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tandem.name" $ }}{{ $suffix }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "tandem.labels" $ | nindent 4 }}
  annotations: {{ toJson $.Values.service.annotations }}
spec:
  type: {{ $.Values.service.type }}
  selector: {{- include "tandem.selector" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  ports: [{ name: https, port: 12345 }]
{{- end }}
{{- end }}
