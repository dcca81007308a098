{{- range $component, $suffix := include "tandem.components" . | fromJson }}
{{- with $ }}
{{- $isVoter := eq $component "voter" }}
{{- $isGateway := eq $component "gateway" }}
{{- $cluster := include "tandem.name" . }}
{{- $mayBootstrap := and $isVoter .Values.bootstrap }}
{{- $name := print $cluster $suffix }}
{{- $url := printf "https://%s.%s.svc:12345" $cluster .Release.Namespace }}
{{- $host := print $name "." .Release.Namespace }}
{{- $hosts := list $name $host (print $host ".svc") (print $host ".svc." .Values.clusterDomain) }}
{{- $labels := set (include "tandem.selector" . | fromYaml) "app.kubernetes.io/component" $component | toJson }}
---
apiVersion: apps/v1
kind: {{ ternary "Deployment" "StatefulSet" $isGateway }}
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "tandem.labels" . | nindent 4 }}
{{- if $isGateway }}
spec:
  replicas: {{ .Values.gateway.replicas }}
{{- else }}
  annotations: { tandem/voters: {{ quote .Values.voters }} }
spec:
  serviceName: {{ $cluster }}-peers
  replicas: {{ ternary .Values.voters .Values.readReplicas $isVoter }}
  # A new cluster forms only when all of its voters are running.
  podManagementPolicy: Parallel
  updateStrategy: { type: {{ .Values.updateStrategy }} }
  {{- if not $isVoter }}
  # A removed member can return only with an empty volume.
  persistentVolumeClaimRetentionPolicy: { whenScaled: Delete, whenDeleted: Retain }
  {{- end }}
{{- end }}
  selector: { matchLabels: {{ $labels }} }
  template:
    metadata:
      labels: {{ $labels }}
      {{- /* New URLs must restart the gateways. */}}
      {{- $checksum := ternary (dict "tandem/nats" (join "," .Values.gateway.nats | sha256sum)) dict $isGateway }}
      annotations: {{ merge $checksum (.Values.podAnnotations | default dict) | toJson }}
    spec:
      {{- if $mayBootstrap }}
      serviceAccountName: {{ $cluster }}-cluster
      {{- end }}
      automountServiceAccountToken: {{ $mayBootstrap }}
      enableServiceLinks: false
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        podAntiAffinity:
          {{- if and $isVoter (eq .Values.spread "required") }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: {{ $labels }} } }
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm: { topologyKey: {{ . }}, labelSelector: { matchLabels: {{ $labels }} } }
            {{- end }}
      containers:
        - name: tandem
          image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if $isGateway }}
          command: [tandem-gateway]
          {{- else if $isVoter }}
          command:
            - sh
            - -c
            - | {{- .Files.Get "start-voter.sh" | trim | nindent 14 }}
            - start-voter.sh
            - {{ $url }}
            - https://kubernetes.default.svc/api/v1/namespaces/{{ .Release.Namespace }}/configmaps/{{ $cluster }}-cluster
            - {{ ternary (include "tandem.voters" .) "" .Values.bootstrap | quote }}
          {{- else }}
          command: [tandem, serve, --join, {{ quote $url }}, --rejoin, --learner]
          {{- end }}
          env:
            {{- if $isGateway }}
            - { name: TANDEM_NATS, valueFrom: { secretKeyRef: { name: {{ $cluster }}-nats, key: urls } } }
            - { name: TANDEM_PARTITIONS, value: {{ quote .Values.gateway.partitions }} }
            {{- else }}
            - { name: TANDEM_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: TANDEM_ADVERTISE, value: "https://$(TANDEM_ID).{{ include "tandem.peerSuffix" . }}" }
            - { name: TANDEM_DATA, value: /var/lib/tandem/data }
            {{- end }}
            - { name: TANDEM_LISTEN, value: "0.0.0.0:12345" }
            - { name: TANDEM_HOST, value: {{ concat $hosts .Values.hosts | join "," | quote }} }
            - { name: TANDEM_SECRET, value: /etc/tandem/tandem.secret }
            {{- range $key, $values := include "tandem.providerOptions" . | fromJson }}
            {{- if $values }}
            - { name: {{ $key }}, value: {{ join "," $values | quote }} }
            {{- end }}
            {{- end }}
            {{- range $key, $value := .Values.env }}
            {{- /* Helm would print a large number as 1e+06. */}}
            - name: {{ quote $key }}
              value: {{ kindIs "string" $value | ternary $value (int64 $value) | quote }}
            {{- end }}
          ports: [{ name: https, containerPort: 12345 }]
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # Keep accepting connections until the Service has removed this pod.
          lifecycle: { preStop: { exec: { command: [sleep, "3"] } } }
          # Opening a large log can take minutes.
          startupProbe: { httpGet: { path: /livez, port: 12345 }, periodSeconds: 2, failureThreshold: 900 }
          livenessProbe: { httpGet: { path: /livez, port: 12345 }, timeoutSeconds: 5 }
          readinessProbe:
            httpGet: { path: {{ quote .Values.readinessPath }}, port: 12345 }
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            {{- if not $isGateway }}
            - { name: data, mountPath: /var/lib/tandem }
            {{- end }}
            {{- if $mayBootstrap }}
            - { name: cluster, mountPath: /etc/tandem-cluster, readOnly: true }
            {{- end }}
            # subPath would hide a rotated secret from running pods.
            - { name: secret, mountPath: /etc/tandem, readOnly: true }
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: secret
          secret: { secretName: {{ quote .Values.secret.existing }}, defaultMode: 0440 }
        {{- if $mayBootstrap }}
        - { name: cluster, configMap: { name: {{ $cluster }}-cluster } }
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  {{- if not $isGateway }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ quote .Values.storage.size }} } }
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}
{{- end }}
{{- end }}
