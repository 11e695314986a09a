{{/* Names, labels and ports that several templates share. */}}

{{/*
A Service's name has 63 characters, starts with a letter and has no dot. 47 leave space for
"-1000-external", and for the revision hash in a pod label. A hash keeps shortened names apart.
*/}}
{{- define "varve.name" -}}
{{- $name := .Release.Name | replace "." "-" -}}
{{- if regexMatch "^[0-9]" $name -}}
  {{- $name = printf "varve-%s" $name -}}
{{- else if not (contains "varve" $name) -}}
  {{- $name = printf "%s-varve" $name -}}
{{- end -}}
{{- if gt (len $name) 47 -}}
  {{- $name = printf "%s-%s" (trunc 40 $name | trimSuffix "-") (sha256sum .Release.Name | trunc 6) -}}
{{- end -}}
{{- .Values.fullnameOverride | default $name -}}
{{- end }}

{{- define "varve.bootstrapHost" -}}
{{ include "varve.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Every name of the bootstrap Service, as a JSON list. */}}
{{- define "varve.bootstrapHosts" -}}
{{- $name := include "varve.name" . -}}
{{- $qualified := printf "%s.%s" $name .Release.Namespace -}}
{{- list $name $qualified (printf "%s.svc" $qualified) (include "varve.bootstrapHost" .) | toJson -}}
{{- end }}

{{/* A pod's DNS name is its own name under this domain. */}}
{{- define "varve.podDomain" -}}
{{ include "varve.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Neither random nor looked up, so that `helm template` and a reinstallation give the same id. */}}
{{- define "varve.clusterId" -}}
{{- $hash := printf "%s/%s" .Release.Namespace (include "varve.name" .) | sha256sum -}}
{{- .Values.clusterId | default (trunc 16 $hash | b64enc | trimSuffix "==") -}}
{{- end }}

{{/* Prometheus's job label. The alerts and the dashboard expect one per cluster, starting with "varve". */}}
{{- define "varve.job" -}}
varve/{{ .Release.Namespace }}/{{ include "varve.name" . }}
{{- end }}

{{- define "varve.image" -}}
{{- with .Values.image -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end -}}
{{- end }}

{{- define "varve.tlsSecret" -}}
{{- .Values.tls.secretName | default (empty .Values.tls.issuerRef | ternary "" (printf "%s-tls" (include "varve.name" .))) -}}
{{- end }}

{{/* The ports of the enabled protocol gateways by name, as JSON. */}}
{{- define "varve.protocolPorts" -}}
{{- $standard := dict "mqtt" 1883 "nats" 4222 "redis" 6379 "zeromq" 5555 "amqp" 5672 "stomp" 61613 "sqs" 9324 "pubsub" 8085 "pulsar" 6650 "registry" 18081 "management" 15672 -}}
{{- $ports := dict -}}
{{- range .Values.protocols }}{{ $_ := set $ports . (get $standard .) }}{{ end -}}
{{- toJson $ports -}}
{{- end }}

{{/* The positions of a pod's brokers after the first, as a JSON list. Empty for `auto`. */}}
{{- define "varve.extraBrokers" -}}
{{- untilStep 2 (add1 .Values.brokers | int) 1 | toJson -}}
{{- end }}

{{/* The container's ports by name, as JSON. */}}
{{- define "varve.ports" -}}
{{- $ports := dict "grpc" 7070 "cluster" 7071 "kafka" 9092 "metrics" 9644 -}}
{{- if .Values.gateway.enabled }}{{ $_ := set $ports "gateway" 8080 }}{{ end -}}
{{- $_ := merge $ports (include "varve.protocolPorts" . | fromJson) -}}
{{- if .Values.external.enabled }}{{ $_ := merge $ports (dict "grpc-ext" 7072 "kafka-ext" 9094) }}{{ end -}}
{{- if and .Values.external.enabled $ports.pulsar }}{{ $_ := set $ports "pulsar-ext" 6652 }}{{ end -}}
{{- range $name, $port := pick $ports "grpc-ext" "kafka-ext" "pulsar-ext" -}}
  {{- range $position := include "varve.extraBrokers" $ | fromJsonArray -}}
    {{- $_ := set $ports (printf "%s-%v" $name $position) (add $port (mul 100 (sub $position 1))) -}}
  {{- end -}}
{{- end -}}
{{- toJson $ports -}}
{{- end }}

{{/* These go into immutable fields and the pod template, so they hold no version. */}}
{{- define "varve.selectorLabels" -}}
app.kubernetes.io/name: varve
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "varve.labels" -}}
{{ include "varve.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | quote }}
{{- end }}
