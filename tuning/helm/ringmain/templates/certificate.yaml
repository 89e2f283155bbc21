{{- $v := .Values }}
{{- if and $v.tls.enabled $v.tls.issuerRef.name }}
{{- $name := include "ringmain.name" . }}
{{- if $v.tls.subject }}{{ fail "With tls.issuerRef the chart chooses the subject. Remove tls.subject." }}{{ end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "ringmain.labels" . | nindent 4 }}
spec:
  secretName: {{ include "ringmain.tlsSecret" . | quote }}
  issuerRef: {{- toYaml $v.tls.issuerRef | nindent 4 }}
  commonName: {{ $name }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages: [digital signature, server auth, client auth]
  {{- $service := printf "%s.%s" $name .Release.Namespace }}
  {{- $names := list (printf "*.%s" (include "ringmain.domain" .)) $name $service (printf "%s.svc" $service) (printf "%s.%s" $service (include "ringmain.svc" .)) }}
  {{- if and $v.external.enabled $v.external.domain }}
  {{- $names = append $names (printf "*.%s" $v.external.domain) }}
  {{- else if and $v.external.enabled (regexMatch "^[0-9.]+$|:" $v.external.host) }}
  ipAddresses: [{{ $v.external.host | quote }}]
  {{- else if $v.external.enabled }}
  {{- $names = append $names $v.external.host }}
  {{- end }}
  dnsNames: {{- uniq $names | toYaml | nindent 4 }}
{{- end }}
