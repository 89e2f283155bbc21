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

{{/* Not empty if the chart creates the service account. Zones need one. With --reuse-values, newer values may be absent. */}}
{{- define "ringmain.createsAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- if or $account.create (and .Values.zones.enabled (not $account.name)) }}true{{ end -}}
{{- end }}

{{/* The name of the service account, or nothing for the namespace's default. */}}
{{- define "ringmain.account" -}}
{{- (.Values.serviceAccount | default dict).name | default (ternary "" (include "ringmain.name" .) (empty (include "ringmain.createsAccount" .))) -}}
{{- end }}

{{/* The service account of the jobs and the mirrors. They do not get one that exists only for the zones. */}}
{{- define "ringmain.sharedAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- if or $account.create $account.name }}{{ include "ringmain.account" . }}{{ end -}}
{{- end }}

{{/* What all pods share. It takes a list of the chart's context and the name of the service account. */}}
{{- define "ringmain.pod" -}}
{{- $v := (first .).Values -}}
enableServiceLinks: false
{{- with last . }}
serviceAccountName: {{ quote . }}
{{- end }}
automountServiceAccountToken: {{ ($v.serviceAccount | default dict).automountToken | default false }}
securityContext: {{- toYaml $v.podSecurityContext | nindent 2 }}
{{- with $v.nodeSelector }}
nodeSelector: {{- include "ringmain.strings" (list . "nodeSelector") | trim | nindent 2 }}
{{- end }}
{{- range $key, $value := dict "imagePullSecrets" $v.image.pullSecrets "tolerations" $v.tolerations }}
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
{{- range $path, $labels := dict "podLabels" $v.podLabels "jobs.podLabels" ($v.jobs | default dict).podLabels -}}
{{- if and $labels (hasKey $labels "app") (not (and (eq $path "podLabels") (eq (toString $labels.app) (include "ringmain.name" $)))) -}}
{{- fail (printf "%s must not have app, by which the Services and the disruption budget select the nodes." $path) -}}
{{- end -}}
{{- end -}}
{{- end }}
