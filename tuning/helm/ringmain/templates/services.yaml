{{- $name := include "ringmain.name" . }}
# Gives each pod a name. The nodes need each other's names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "ringmain.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    {{- if .Values.tls.enabled }}
    - {name: internal, port: 9094}
    {{- end }}
    - {name: http, port: 9404}
---
# Readiness holds back evictions and updates, and a pod that serves clients can wait for it as long as another is absent.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "ringmain.labels" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: kafka, port: 9092}
{{- $external := .Values.external }}
{{- range $index := until (ternary (int .Values.replicas) 0 $external.enabled) }}
---
# A pod can lead partitions before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $index }}-external
  labels: {{- include "ringmain.labels" $ | nindent 4 }}
  {{- $annotations := deepCopy ($external.annotations | default dict) }}
  {{- if $external.domain }}
  {{- $_ := set $annotations "external-dns.alpha.kubernetes.io/hostname" (printf "%s-%d.%s" $name $index $external.domain) }}
  {{- end }}
  {{- with $annotations }}
  annotations: {{- include "ringmain.strings" (list . "external.annotations") | trim | nindent 4 }}
  {{- end }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}, statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $index }}}
  {{- if eq $external.type "NodePort" }}
  ports:
    - {name: external, port: 9095, nodePort: {{ add $external.firstNodePort $index }}}
  {{- else }}
  ports:
    - {name: external, port: 9095}
  loadBalancerSourceRanges: {{ toJson $external.loadBalancerSourceRanges }}
  {{- end }}
{{- end }}
