{{- if (.Values.mirror).from }}
{{- $mirror := .Values.mirror -}}
{{- $name := include "varve.name" . -}}
{{- $tlsSecret := include "varve.tlsSecret" . -}}
{{- $args := list $mirror.name "--from" $mirror.from "--topics" $mirror.topics -}}
{{- if $mirror.acls }}{{ $args = append $args "--acls" }}{{ end -}}
{{- if $mirror.schemas }}{{ $args = append $args "--schemas" }}{{ end -}}
{{- with $mirror.login }}{{ if .secretName -}}
  {{- $args = concat $args (list "--source-user" .user "--source-mechanism" .mechanism "--source-password-file" "/etc/varve/source-login/password") -}}
{{- end }}{{ end -}}
{{- if $mirror.tls.enabled }}{{ $args = append $args "--source-tls" }}{{ end -}}
{{- if $mirror.tls.caSecretName }}{{ $args = concat $args (list "--source-tls-ca" "/etc/varve/source-ca/ca.crt") }}{{ end -}}
{{- if $mirror.tls.certSecretName -}}
  {{- $args = concat $args (list "--source-tls-cert" "/etc/varve/source-cert/tls.crt" "--source-tls-key" "/etc/varve/source-cert/tls.key") -}}
{{- end -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name | trunc 56 | trimSuffix "-" }}-mirror
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "varve.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # The nodes may still be starting, or rolling to get mirror.allowedHosts.
  backoffLimit: 6
  template:
    metadata:
      # With the nodes' labels, the Services would send clients here.
      labels:
        app.kubernetes.io/name: varve-mirror
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.placement.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.placement.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: mirror
          image: {{ include "varve.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # Never pass --yes or --discard: without them, the command changes no topic that the mirror does not own.
          command:
            - sh
            - -c
            - |
              {{- if not (or .Release.IsInstall $mirror.createOnUpgrade) }}
              varve mirror status "$1" || {
                code=$?
                [ $code = 3 ] || exit $code
                echo "Mirror $1 is left alone. If it was promoted, clear mirror.from. If it is new, set mirror.createOnUpgrade once."
                exit 0
              }
              {{- end }}
              exec varve mirror create "$@"
            - sh
          args: {{ toJson $args }}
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
          resources: {{- toYaml $mirror.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.securityContext | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          {{- /* By directory: the Secret, and each file's key in it. */}}
          {{- $secrets := dict
            "tls" (list $tlsSecret (dict "ca.crt" "ca.crt"))
            "super-user" (list .Values.superUser.secretName (dict "password" .Values.superUser.passwordKey))
            "source-login" (list $mirror.login.secretName (dict "password" $mirror.login.passwordKey))
            "source-ca" (list $mirror.tls.caSecretName (dict "ca.crt" "ca.crt"))
            "source-cert" (list $mirror.tls.certSecretName (dict "tls.crt" "tls.crt" "tls.key" "tls.key"))
          }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            {{- range $directory, $secret := $secrets }}{{ if first $secret }}
            - { name: {{ $directory }}, mountPath: /etc/varve/{{ $directory }}, readOnly: true }
            {{- end }}{{ end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- range $directory, $secret := $secrets }}{{ if first $secret }}
        - name: {{ $directory }}
          secret:
            secretName: {{ first $secret | quote }}
            defaultMode: 288 # 0440
            items:
              {{- range $path, $key := last $secret }}
              - { key: {{ quote $key }}, path: {{ $path }} }
              {{- end }}
        {{- end }}{{ end }}
{{- end }}
