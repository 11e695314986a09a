{{/*
The input of files/configure.mjs, as JSON. It is part of the pod template, so a change rolls the pods,
and a pod that restarts during a rollout keeps the settings of its revision. It must not depend on `replicas`.
*/}}
{{- define "varve.plan" -}}
{{- $domain := include "varve.podDomain" . -}}
{{- $ports := include "varve.ports" . | fromJson -}}
{{- $voters := list -}}
{{- range $id := untilStep 1 (add1 .Values.controllers | int) 1 -}}
  {{- $voters = append $voters (printf "%d@%s-%d.%s:%v" $id (include "varve.name" $) $id $domain $ports.cluster) -}}
{{- end -}}

{{- /* The data is in a subdirectory, because the volume's root belongs to root and may hold lost+found. */ -}}
{{- $settings := dict
  "cluster.id" (include "varve.clusterId" .)
  "controller.quorum.voters" $voters
  "data.dir" "/data/varve"
  "insecure" .Values.insecure
  "shutdown.grace.ms" (mul .Values.shutdownGraceSeconds 1000)
-}}
{{- $plan := dict
  "file" "/run/varve/settings.json"
  "controllers" .Values.controllers
  "domain" $domain
  "ports" $ports
  "zoneLabel" .Values.placement.zoneLabel
  "settings" $settings
-}}

{{- if ne (default 1 .Values.brokers | toString) "1" -}}
  {{- $_ := set $settings "brokers" (toString .Values.brokers) -}}
{{- end -}}
{{- with include "varve.tlsSecret" . -}}
  {{- $_ := set $plan "tls" (dict "directory" "/etc/varve/tls" "secretName" .) -}}
  {{- $_ := set $settings "tls.ca.file" "/etc/varve/tls/ca.crt" -}}
{{- end -}}
{{- if .Values.tls.clientCertificates -}}
  {{- $_ := set $settings "tls.client.ca.file" "/etc/varve/tls/ca.crt" -}}
{{- end -}}
{{- if .Values.superUser.secretName -}}
  {{- $_ := set $settings "access.control" "enforce" -}}
  {{- $_ := set $settings "super.users" (printf "User:%s" .Values.superUser.name) -}}
  {{- $_ := set $settings "super.user.password.file" "/etc/varve/super-user/password" -}}
{{- end -}}
{{- if .Values.gateway.enabled -}}
  {{- $_ := set $settings "gateway.allowed.hosts" (include "varve.bootstrapHosts" . | fromJsonArray) -}}
{{- end -}}
{{- with (.Values.mirror).allowedHosts -}}
  {{- $_ := set $settings "mirror.allowed.hosts" . -}}
{{- end -}}
{{- with .Values.protocols -}}
  {{- $_ := set $plan "protocols" (sortAlpha .) -}}
{{- end -}}
{{- if .Values.external.enabled -}}
  {{- $isNodePort := eq .Values.external.type "NodePort" -}}
  {{- $_ := set $plan "external" (pick .Values.external "host" ($isNodePort | ternary "nodePortBase" "host")) -}}
  {{- /* A value that is not used must not change the pods. */ -}}
  {{- if and $isNodePort (not $ports.pulsar) -}}
    {{- $_ := set $plan.external "nodePortBase" (omit .Values.external.nodePortBase "pulsar") -}}
  {{- end -}}
{{- end -}}
{{- if include "varve.readsNode" . -}}
  {{- $_ := set $plan "apiDirectory" "/etc/varve/api" -}}
{{- end -}}
{{- range $key, $value := .Values.settings -}}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $settings $key $value }}{{ end -}}
{{- end -}}
{{- toJson $plan -}}
{{- end }}

{{- define "varve.readsNode" -}}
{{- if and .Values.placement.zoneLabel .Values.placement.readNode }}true{{ end -}}
{{- end }}
