{{- $account := .Values.serviceAccount | default dict }}
{{- if include "ringmain.createsAccount" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "ringmain.account" . | quote }}
  labels: {{- include "ringmain.labels" . | nindent 4 }}
  {{- with $account.annotations }}
  annotations: {{- include "ringmain.strings" (list . "serviceAccount.annotations") | trim | nindent 4 }}
  {{- end }}
automountServiceAccountToken: {{ $account.automountToken | default false }}
{{- else if $account.annotations }}
{{- fail "serviceAccount.annotations needs serviceAccount.create." }}
{{- end }}
