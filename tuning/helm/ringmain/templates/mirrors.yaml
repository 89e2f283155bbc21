{{- $name := include "ringmain.name" . }}
{{- range .Values.mirrors }}
{{- /* Without the label `app`, the nodes' Services, disruption budget and anti-affinity do not select these pods. */}}
{{- $selector := dict "ringmain/destination" $name "ringmain/mirror" .name }}
---
# The processes have no state, and any of them can continue another's partitions. So they need no disruption budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-mirror-{{ .name }}
  labels: {{- include "ringmain.labels" $ | nindent 4 }}
spec:
  replicas: {{ dig "processes" 1 . }}
  # A process with an invalid file exits at once, and an update then keeps the old pods.
  minReadySeconds: 10
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- toYaml $selector | nindent 8 }}
    spec:
      {{- include "ringmain.pod" (list $ (include "ringmain.sharedAccount" $)) | nindent 6 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- toYaml $selector | nindent 14 }}
      containers:
        - name: mirror
          {{- include "ringmain.image" $ | nindent 10 }}
          command: [ringmain, mirror, run, mirror.properties]
          workingDir: /etc/ringmain/mirror
          resources: {{- toYaml $.Values.mirrorResources | nindent 12 }}
          {{- include "ringmain.containerSecurity" $ | nindent 10 }}
          volumeMounts:
            - {name: mirror, mountPath: /etc/ringmain/mirror, readOnly: true}
            {{- if $.Values.tls.enabled }}
            - {name: tls, mountPath: /etc/kafka/tls, readOnly: true}
            {{- end }}
      volumes:
        - name: mirror
          secret: {secretName: {{ .secret | quote }}, defaultMode: 0440}
        {{- if $.Values.tls.enabled }}
        # The nodes' key would make the mirror a super user.
        - name: tls
          secret:
            secretName: {{ include "ringmain.tlsSecret" $ | quote }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
{{- end }}
