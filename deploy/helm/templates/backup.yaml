{{- if (.Values.backup).url }}
{{- $backup := .Values.backup -}}
{{- $name := include "varve.name" . -}}
{{- $tlsSecret := include "varve.tlsSecret" . -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  # A CronJob's name has at most 52 characters.
  name: {{ $name | trunc 45 | trimSuffix "-" }}-backup
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "varve.labels" . | nindent 4 }}
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A retry continues where the failed run stopped.
      backoffLimit: 2
      template:
        metadata:
          # With the nodes' labels, the Services would send clients here.
          labels:
            app.kubernetes.io/name: varve-backup
            app.kubernetes.io/instance: {{ .Release.Name | quote }}
        spec:
          restartPolicy: Never
          serviceAccountName: {{ $name }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {{- toYaml .Values.podSecurityContext | nindent 12 }}
          {{- with .Values.image.pullSecrets }}
          imagePullSecrets:
            {{- range . }}
            - name: {{ quote . }}
            {{- end }}
          {{- end }}
          {{- with .Values.placement.nodeSelector }}
          nodeSelector: {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- with .Values.placement.tolerations }}
          tolerations: {{- toYaml . | nindent 12 }}
          {{- end }}
          containers:
            - name: backup
              image: {{ include "varve.image" . | quote }}
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              command: {{ concat (list "varve" "backup" "create" "--to" $backup.url "--keep" (toString (int $backup.keep))) $backup.args | toJson }}
              env:
                - name: VARVE_BOOTSTRAP
                  value: {{ include "varve.bootstrapHost" . }}:{{ (include "varve.ports" . | fromJson).grpc }}
                {{- if $tlsSecret }}
                - { name: VARVE_TLS_CA, value: /etc/varve/tls/ca.crt }
                {{- end }}
                {{- if .Values.superUser.secretName }}
                - { name: VARVE_USER, value: {{ quote .Values.superUser.name }} }
                - { name: VARVE_PASSWORD_FILE, value: /etc/varve/super-user/password }
                {{- end }}
                {{- with $backup.env }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
              resources: {{- toYaml $backup.resources | nindent 16 }}
              securityContext: {{- toYaml .Values.securityContext | nindent 16 }}
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                - { name: tmp, mountPath: /tmp }
                {{- if $tlsSecret }}
                - { name: tls, mountPath: /etc/varve/tls, readOnly: true }
                {{- end }}
                {{- if .Values.superUser.secretName }}
                - { name: super-user, mountPath: /etc/varve/super-user, readOnly: true }
                {{- end }}
                {{- if $backup.claimName }}
                - { name: backups, mountPath: /backups }
                {{- end }}
          volumes:
            - { name: tmp, emptyDir: {} }
            {{- with $tlsSecret }}
            - { name: tls, secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
            {{- end }}
            {{- with .Values.superUser.secretName }}
            - name: super-user
              secret:
                secretName: {{ quote . }}
                defaultMode: 288 # 0440
                items: [{ key: {{ quote $.Values.superUser.passwordKey }}, path: password }]
            {{- end }}
            {{- with $backup.claimName }}
            - { name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }
            {{- end }}
{{- end }}
