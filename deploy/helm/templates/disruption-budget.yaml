apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "tandem.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "tandem.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "tandem.selector" . | nindent 6 }}
      app.kubernetes.io/component: {{ empty .Values.gateway.nats | ternary "voter" "gateway" }}
