{{/* The limit leaves room for the suffixes of pods, Services and revisions. */}}
{{- define "ringmain.name" -}}
{{- $derived := ternary .Release.Name (printf "%s-ringmain" .Release.Name) (contains "ringmain" .Release.Name) -}}
{{- .Values.fullnameOverride | default $derived | trunc 45 | trimSuffix "-" -}}
{{- end }}

{{- define "ringmain.labels" -}}
app.kubernetes.io/name: ringmain
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "ringmain.image" -}}
{{- $image := .Values.image -}}
image: {{ ternary $image.repository (printf "%s:%s" $image.repository $image.tag) (empty $image.tag) | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
{{- end }}

{{- define "ringmain.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* What the nodes' pods and the hooks' pods share. */}}
{{- define "ringmain.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key, $value := dict "imagePullSecrets" .Values.image.pullSecrets "nodeSelector" .Values.nodeSelector "tolerations" .Values.tolerations }}
{{- with $value }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "ringmain.svc" -}}
svc{{ with .Values.clusterDomain }}.{{ . }}{{ end }}
{{- end }}

{{/* The suffix of the pods' names. */}}
{{- define "ringmain.domain" -}}
{{ include "ringmain.name" . }}-nodes.{{ .Release.Namespace }}.{{ include "ringmain.svc" . }}
{{- end }}

{{/* Sixteen bytes in base64. It is the same in every rendering, also without access to the cluster. */}}
{{- define "ringmain.clusterId" -}}
{{- .Values.clusterId | default (printf "%sA" (printf "%s/%s" .Release.Namespace (include "ringmain.name" .) | sha256sum | trunc 21)) -}}
{{- end }}

{{- define "ringmain.subject" -}}
{{ .Values.tls.subject | default (printf "CN=%s" (include "ringmain.name" .)) }}
{{- end }}

{{- define "ringmain.tlsSecret" -}}
{{ .Values.tls.secret | default (printf "%s-tls" (include "ringmain.name" .)) }}
{{- end }}

{{/* Kubernetes would expand $(NAME) and $$ in a command or a variable. */}}
{{- define "ringmain.literal" -}}
{{ replace "$" "$$" . }}
{{- end }}

{{/* What a running cluster cannot change. */}}
{{- define "ringmain.fixed" -}}
controllers={{ .Values.controllers }} clusterId={{ include "ringmain.clusterId" . }} tls.enabled={{ .Values.tls.enabled }}
{{- end }}

{{- define "ringmain.validate" -}}
{{- $v := .Values -}}
{{- if lt (int $v.replicas) (int $v.controllers) -}}
{{- fail (printf "replicas must be at least controllers, which is %v. For one node, set both to 1." $v.controllers) -}}
{{- end -}}
{{- if and $v.auth.enabled (not $v.tls.enabled) -}}
{{- fail "auth.enabled needs tls.enabled, because the nodes know each other by their certificate." -}}
{{- end -}}
{{- if and (or $v.users $v.acls $v.auth.superUsers) (not $v.auth.enabled) -}}
{{- fail "users, acls and auth.superUsers need auth.enabled. Without it, everybody may do everything." -}}
{{- end -}}
{{- if and $v.auth.enabled $v.monitoring.podMonitor (not $v.monitoring.passwordSecret.name) -}}
{{- fail "With auth.enabled, monitoring.podMonitor needs monitoring.passwordSecret.name." -}}
{{- end -}}
{{- if and $v.external.enabled (eq $v.external.type "LoadBalancer") (not $v.external.domain) -}}
{{- fail "external.type=LoadBalancer needs external.domain." -}}
{{- end -}}
{{- if and $v.applyOptions (not $v.applyAsHook) -}}
{{- fail "applyOptions needs applyAsHook. An ordinary Job runs again after a rollback, and would prune by the older lists." -}}
{{- end -}}
{{- if and $v.external.loadBalancerSourceRanges (ne $v.external.type "LoadBalancer") -}}
{{- fail "external.loadBalancerSourceRanges needs external.type=LoadBalancer. A NodePort would be open to everybody." -}}
{{- end -}}
{{- if and $v.external.enabled $v.tls.enabled $v.tls.issuerRef.name (not (or $v.external.domain $v.external.host)) -}}
{{- fail "The certificate needs the external name. Set external.domain or external.host." -}}
{{- end -}}
{{- range $key := list "node.id" "process.roles" "listeners" "advertised.listeners" "controller.quorum.voters" "log.dirs" -}}
{{- if hasKey $v.config $key -}}
{{- fail (printf "config must not have %s, which the chart sets." $key) -}}
{{- end -}}
{{- end -}}
{{- $mirrors := list -}}
{{- range $v.mirrors -}}
{{- if has .name $mirrors -}}
{{- fail (printf "mirrors has the name %s twice. To run more processes, set processes." .name) -}}
{{- end -}}
{{- $mirrors = append $mirrors .name -}}
{{- end -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ringmain.name" .) -}}
{{- $fixed := dig "metadata" "annotations" "ringmain/fixed" "" $running -}}
{{- if and $fixed (ne $fixed (include "ringmain.fixed" .)) -}}
{{- fail (printf "These values of the running cluster cannot change: %s" $fixed) -}}
{{- end -}}
{{- end }}
