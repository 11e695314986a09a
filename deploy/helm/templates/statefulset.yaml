{{- include "varve.checkValues" . -}}
{{- include "varve.checkInstalled" . -}}
{{- $name := include "varve.name" . -}}
{{- $tlsSecret := include "varve.tlsSecret" . -}}
{{- $readsNode := include "varve.readsNode" . -}}
{{- $ports := include "varve.ports" . | fromJson -}}
{{- $placement := .Values.placement -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "varve.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  ordinals:
    start: 1
  # No pod is ready before a quorum has started. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "varve.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "varve.selectorLabels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- $own := dict "kubectl.kubernetes.io/default-container" "varve" "checksum/configure" (.Files.Get "files/configure.mjs" | sha256sum) }}
        {{- merge $own .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      # A Service named varve… would add VARVE_… variables, which is how settings are named.
      enableServiceLinks: false
      # After its grace period a node still closes its logs, which takes longer the more it has.
      terminationGracePeriodSeconds: {{ add .Values.shutdownGraceSeconds 180 }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with $placement.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with $placement.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $placement.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- with $placement.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "varve.selectorLabels" . | fromYaml)) }}
          {{- if eq $placement.hostSpread "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 12 }}
          {{- end }}
      {{- with $placement.zoneLabel }}
      topologySpreadConstraints:
        - topologyKey: {{ quote . }}
          maxSkew: 1
          whenUnsatisfiable: {{ eq $placement.zoneSpread "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "varve.selectorLabels" $ | nindent 14 }}
      {{- end }}

      initContainers:
        - name: configure
          image: {{ include "varve.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [node, /etc/varve/chart/configure.mjs]
          env:
            - name: PLAN
              value: {{ include "varve.plan" . | quote }}
            {{- $fields := dict "POD_NAME" "metadata.name" "POD_IP" "status.podIP" "HOST_IP" "status.hostIP" "NODE_NAME" "spec.nodeName" }}
            {{- with $placement.zoneLabel }}{{ $_ := set $fields "ZONE" (printf "metadata.labels['%s']" .) }}{{ end }}
            {{- range $variable, $path := $fields }}
            - name: {{ $variable }}
              valueFrom: { fieldRef: { apiVersion: v1, fieldPath: {{ quote $path }} } }
            {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: chart, mountPath: /etc/varve/chart, readOnly: true }
            - { name: settings, mountPath: /run/varve }
            {{- if $tlsSecret }}
            - { name: tls, mountPath: /etc/varve/tls, readOnly: true }
            {{- end }}
            {{- if $readsNode }}
            - { name: api, mountPath: /etc/varve/api, readOnly: true }
            {{- end }}

      containers:
        - name: varve
          image: {{ include "varve.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [varve, server, --config, /run/varve/settings.json]
          # The server ignores these. They connect the CLI in `kubectl exec`.
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { apiVersion: v1, fieldPath: metadata.name } }
            - name: VARVE_BOOTSTRAP
              value: $(POD_NAME).{{ include "varve.podDomain" . }}:{{ $ports.grpc }}
            {{- if $tlsSecret }}
            - { name: VARVE_TLS_CA, value: /etc/varve/tls/ca.crt }
            {{- end }}
            {{- if .Values.superUser.secretName }}
            - { name: VARVE_USER, value: {{ quote .Values.superUser.name }} }
            - { name: VARVE_PASSWORD_FILE, value: /etc/varve/super-user/password }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- range $portName, $port := $ports }}
            - { name: {{ $portName }}, containerPort: {{ $port }} }
            {{- end }}
          {{- range $probe, $path := dict "startup" "/livez" "liveness" "/livez" "readiness" "/readyz" }}
          {{ $probe }}Probe:
            httpGet: { path: {{ $path }}, port: metrics, scheme: {{ if $tlsSecret }}HTTPS{{ else }}HTTP{{ end }} }
            {{- with get $.Values.probes $probe }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          # No subPath: it would keep a renewed Secret from reaching the pod.
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: settings, mountPath: /run/varve, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if $tlsSecret }}
            - { name: tls, mountPath: /etc/varve/tls, readOnly: true }
            {{- end }}
            {{- if .Values.superUser.secretName }}
            - { name: super-user, mountPath: /etc/varve/super-user, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- range .Values.extraContainers }}
        {{- $sidecar := deepCopy . }}
        {{- if not (hasKey . "securityContext") }}{{ $_ := set $sidecar "securityContext" $.Values.securityContext }}{{ end }}
        {{- list $sidecar | toYaml | nindent 8 }}
        {{- end }}

      volumes:
        - { name: chart, configMap: { name: {{ $name }}-configure } }
        - { name: settings, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        {{- with $tlsSecret }}
        - { name: tls, secret: { secretName: {{ quote . }}, defaultMode: 288 } } # 0440
        {{- end }}
        {{- with .Values.superUser.secretName }}
        - name: super-user
          secret:
            secretName: {{ quote . }}
            defaultMode: 288
            items: [{ key: {{ quote $.Values.superUser.passwordKey }}, path: password }]
        {{- end }}
        {{- if $readsNode }}
        # Only the init container gets a token.
        - name: api
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt, items: [{ key: ca.crt, path: ca.crt }] }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}

  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations: {{- include "varve.identity" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.storage.size }}
