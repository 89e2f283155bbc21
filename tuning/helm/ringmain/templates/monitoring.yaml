{{- $v := .Values }}
{{- $name := include "ringmain.name" . }}
{{- $labels := merge (include "ringmain.strings" (list $v.monitoring.labels "monitoring.labels") | fromYaml) (include "ringmain.labels" . | fromYaml) }}
{{- if $v.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {app: {{ $name }}}
  podMetricsEndpoints:
    - port: http
      # A pod's address changes, and the alerts compare a node with its past.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
      {{- if $v.tls.enabled }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}-0.{{ include "ringmain.domain" . }}
        ca:
          secret: {name: {{ include "ringmain.tlsSecret" . | quote }}, key: ca.crt}
      {{- end }}
      {{- if $v.auth.enabled }}
      basicAuth:
        username: {name: {{ $name }}-monitoring, key: username}
        password: {{- toYaml $v.monitoring.passwordSecret | nindent 10 }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-monitoring
  labels: {{- toYaml $labels | nindent 4 }}
stringData: {username: prometheus}
      {{- end }}
{{- end }}
{{- if $v.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if $v.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- merge (dict "grafana_dashboard" "1") $labels | toYaml | nindent 4 }}
data:
  ringmain.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}
