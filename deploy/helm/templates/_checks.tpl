{{/* Rejects what values.schema.json cannot express, or could not explain. */}}
{{- define "varve.checkValues" -}}
{{- $values := .Values -}}
{{- $hasTls := include "varve.tlsSecret" . -}}
{{- if not $values.image.repository -}}
  {{- fail "set image.repository: no image is published, so build deploy/Dockerfile and push it to your registry" -}}
{{- end -}}
{{- if not (or $values.insecure (and $hasTls $values.superUser.secretName)) -}}
  {{- fail "set tls.secretName (or tls.issuerRef) and superUser.secretName, or else insecure=true, which lets anyone who reaches the cluster read and change all data" -}}
{{- end -}}
{{- if and $values.tls.clientCertificates (not (and $hasTls $values.superUser.secretName)) -}}
  {{- fail "tls.clientCertificates needs tls.secretName (or tls.issuerRef) and superUser.secretName" -}}
{{- end -}}
{{- if and (hasPrefix "file:" (default "" ($values.backup).url)) (not ($values.backup).claimName) -}}
  {{- fail "a file: URL in backup.url needs backup.claimName, the volume that keeps the backups" -}}
{{- end -}}
{{- if ($values.mirror).from -}}
  {{- if not $values.mirror.allowedHosts -}}
    {{- fail "mirror.from needs mirror.allowedHosts, which lists every broker of the source" -}}
  {{- end -}}
  {{- if ne (empty $values.mirror.login.user) (empty $values.mirror.login.secretName) -}}
    {{- fail "mirror.login.user and mirror.login.secretName go together" -}}
  {{- end -}}
{{- end -}}
{{- if and (has "zeromq" (default list $values.protocols)) (not $values.insecure) -}}
  {{- fail "zeromq in protocols needs insecure=true, because ZeroMQ has no TLS" -}}
{{- end -}}
{{- if lt (int $values.replicas) (int $values.controllers) -}}
  {{- fail (printf "replicas is %v, but the first %v pods are controllers; a new cluster of one node needs controllers=1" $values.replicas $values.controllers) -}}
{{- end -}}
{{- range $values.decommissioned -}}
  {{- if le (int .) (int $values.replicas) -}}
    {{- fail (printf "node %v is listed in decommissioned, but replicas=%v runs it; remove it from the list, or lower replicas" . $values.replicas) -}}
  {{- end -}}
{{- end -}}

{{- with $values.external -}}
{{- if and .enabled (eq (toString $values.brokers) "auto") -}}
  {{- fail "external.enabled needs a number in brokers, because each broker has its own ports" -}}
{{- end -}}
{{- if and .enabled (eq .type "NodePort") -}}
  {{- if and $hasTls (not .host) -}}
    {{- fail "with TLS, set external.host to a name that the certificates have" -}}
  {{- end -}}
  {{- $bases := list (int .nodePortBase.grpc) (int .nodePortBase.kafka) -}}
  {{- if lt (sub (max (first $bases) (last $bases)) (min (first $bases) (last $bases))) (int64 $values.replicas) -}}
    {{- fail "external.nodePortBase.grpc and .kafka must differ by at least replicas" -}}
  {{- end -}}
  {{- if has "pulsar" (default list $values.protocols) -}}
    {{- $pulsar := int .nodePortBase.pulsar -}}
    {{- range $bases -}}
      {{- if or (not $pulsar) (lt (sub (max . $pulsar) (min . $pulsar)) (int64 $values.replicas)) -}}
        {{- fail "set external.nodePortBase.pulsar, at least replicas away from .grpc and .kafka" -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- if gt (int $values.brokers) 1 -}}
    {{- if has "pulsar" (default list $values.protocols) }}{{ $bases = append $bases (int .nodePortBase.pulsar) }}{{ end -}}
    {{- $nodePorts := list -}}
    {{- range $base := $bases }}{{ range $step := until (int $values.brokers) }}{{ range $at := until (int $values.replicas) -}}
      {{- $nodePorts = append $nodePorts (add $base (mul 100 $step) $at) -}}
    {{- end }}{{ end }}{{ end -}}
    {{- if ne (len (uniq $nodePorts)) (len $nodePorts) -}}
      {{- fail "the node ports of the brokers overlap, since each further broker adds 100: choose external.nodePortBase such as grpc=30700, kafka=30730 and pulsar=30760" -}}
    {{- end -}}
  {{- end -}}
{{- else if and .enabled (not (contains "{id}" .host)) -}}
  {{- fail "external.host needs {id}, as in varve-{id}.example.com, because clients dial each node by its own name" -}}
{{- end -}}
{{- end -}}

{{- with $values.monitoring -}}
{{- if and .serviceMonitor.enabled $values.superUser.secretName (not .serviceMonitor.secretName) -}}
  {{- fail "/metrics needs a login: set monitoring.serviceMonitor.secretName to a Secret with a username and a password" -}}
{{- end -}}
{{- if and .alerts.enabled (not .serviceMonitor.enabled) -}}
  {{- fail "monitoring.alerts needs monitoring.serviceMonitor.enabled, which sets the job label that the alerts select" -}}
{{- end -}}
{{- end -}}

{{- $owners := dict
  "node.id" "the pod's name"
  "roles" "controllers"
  "brokers" "brokers"
  "broker.port.step" "its Services"
  "controller.quorum.voters" "controllers"
  "cluster.id" "clusterId"
  "data.dir" "its volume"
  "insecure" "insecure"
  "shutdown.grace.ms" "shutdownGraceSeconds"
  "broker.host" "the pod's placement"
  "broker.rack" "placement.zoneLabel"
  "mirror.allowed.hosts" "mirror.allowedHosts"
  "tls.cert.file" "tls.secretName"
  "tls.key.file" "tls.secretName"
  "tls.ca.file" "tls.secretName"
  "super.user.password.file" "superUser.secretName"
-}}
{{- $known := .Files.Get "files/settings.yaml" | fromYaml -}}
{{- range $key, $value := $values.settings -}}
  {{- $owner := hasSuffix "listener" $key | ternary "external, gateway and protocols" (get $owners $key) -}}
  {{- if $owner -}}
    {{- fail (printf "settings must not have %s, which the chart sets from %s" $key $owner) -}}
  {{- end -}}
  {{- if kindIs "map" $value -}}
    {{- fail (printf "settings.%s is nested; write whole keys, as in `num.partitions: 6` or --set 'settings.num\\.partitions=6'" $key) -}}
  {{- end -}}
  {{- if not (hasKey $known $key) -}}
    {{- fail (printf "settings has %s, which is not a server setting of Varve %s; docs/reference/settings.md lists them" $key $.Chart.AppVersion) -}}
  {{- end -}}
  {{- $rule := get $known $key -}}
  {{- if and $rule.pattern (not (kindIs "invalid" $value)) -}}
    {{- /* toString would give a large number an exponent. */ -}}
    {{- $text := kindIs "float64" $value | ternary (toJson $value) (toString $value) -}}
    {{- if kindIs "slice" $value }}{{ $text = join "," $value }}{{ end -}}
    {{- if not (regexMatch $rule.pattern $text) -}}
      {{- fail (printf "settings.%s must be %s, not %q" $key $rule.form $text) -}}
    {{- end -}}
    {{- if and $rule.min (regexMatch "^-?[0-9.]+$" $text) -}}
      {{- if or (lt (float64 $text) (float64 $rule.min)) (gt (float64 $text) (float64 $rule.max)) -}}
        {{- fail (printf "settings.%s must be between %s and %s, not %s" $key $rule.min $rule.max $text) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $isTlsOptional := eq (get $values.settings "tls.required" | toString) "false" -}}
{{- if and (not $values.insecure) (or $isTlsOptional (has (get $values.settings "access.control") (list "off" "permissive"))) -}}
  {{- fail "the settings tls.required=false and access.control other than enforce need insecure=true" -}}
{{- end -}}
{{- range $key, $_ := include "varve.selectorLabels" . | fromYaml -}}
  {{- if hasKey $values.podLabels $key }}{{ fail (printf "podLabels must not have %s, which selects the pods" $key) }}{{ end -}}
{{- end -}}
{{- end }}

{{/*
Compares the values with what is installed. `lookup` finds nothing under `helm template`; the API server
then still rejects another cluster id or controller count, since the StatefulSet's claim template has both.
*/}}
{{- define "varve.checkInstalled" -}}
{{- $name := include "varve.name" . -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-1" $name) -}}
{{- if $installed -}}
  {{- $claim = first $installed.spec.volumeClaimTemplates -}}
  {{- range $id := untilStep (add1 .Values.replicas | int) (add1 $installed.spec.replicas | int) 1 -}}
    {{- if not (has (toString $id) (toStrings $.Values.decommissioned)) -}}
      {{- fail (printf "replicas=%v would stop node %d: run `varve cluster decommission %d`, then add %d to the list `decommissioned`" $.Values.replicas $id $id $id) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $key, $wanted := include "varve.identity" . | fromYaml -}}
  {{- $stored := dig "metadata" "annotations" $key $wanted $claim -}}
  {{- if ne $stored $wanted -}}
    {{- fail (printf "%s cannot change: the volumes of %s were created with %s, not %s" (trimPrefix "varve/" $key) $name $stored $wanted) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* The values that are fixed at installation, as annotations of the volume claims. */}}
{{- define "varve.identity" -}}
varve/clusterId: {{ include "varve.clusterId" . | quote }}
varve/controllers: {{ .Values.controllers | quote }}
{{- end }}
