{{- if .Values.networkPolicy.enabled }}
{{- $name := include "ringmain.name" . }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "ringmain.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {app: {{ $name }}}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: [{{ $name }}, {{ $name }}-jobs]}
    {{- range $port, $peers := dict "9092" .Values.networkPolicy.clients "9404" .Values.networkPolicy.http }}
    - ports: [{port: {{ $port }}}]
      {{- with $peers }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- if .Values.mirrors }}
    - ports: [{port: 9092}]
      from:
        - podSelector:
            matchLabels: {ringmain/destination: {{ $name }}}
    {{- end }}
    {{- if .Values.external.enabled }}
    - ports: [{port: 9095}]
    {{- end }}
{{- end }}
