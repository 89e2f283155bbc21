{{/* A Job that runs functions of files/jobs.sh. It takes context, suffix, hooks, script, retries, and optionally env and args. */}}
{{- define "ringmain.job" -}}
{{- $c := .context -}}
{{- $name := include "ringmain.name" $c -}}
{{- $hosts := list -}}
{{- range until (int $c.Values.controllers) }}{{ $hosts = append $hosts (printf "%s-%d.%s" $name . (include "ringmain.domain" $c)) }}{{ end -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ .suffix }}
  labels: {{- include "ringmain.labels" $c | nindent 4 }}
  {{- if .hooks }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
  {{- end }}
spec:
  backoffLimit: {{ .retries }}
  {{- if .hooks }}
  ttlSecondsAfterFinished: 86400
  {{- end }}
  template:
    metadata:
      labels: {app: {{ $name }}-jobs}
    spec:
      {{- include "ringmain.pod" $c | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ .suffix }}
          {{- include "ringmain.image" $c | nindent 10 }}
          command:
            - bash
            - -c
            - |
              {{- $c.Files.Get "files/jobs.sh" | nindent 14 }}
              {{ .script }}
            - bash
            {{- range .args }}
            - {{ include "ringmain.literal" . | quote }}
            {{- end }}
          env:
            - {name: NAME, value: {{ $name }}}
            - {name: NAMESPACE, value: {{ $c.Release.Namespace | quote }}}
            - {name: DOMAIN, value: {{ include "ringmain.domain" $c }}}
            - {name: REPLICAS, value: "{{ $c.Values.replicas }}"}
            - name: CLIENT_PROPERTIES
              value: |- {{- include "ringmain.clientProperties" (dict "context" $c "hosts" $hosts) | nindent 16 }}
            {{- with .env }}{{ toYaml . | nindent 12 }}{{ end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          {{- include "ringmain.containerSecurity" $c | nindent 10 }}
          {{- /* bash keeps long here-strings in /tmp. */}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if $c.Values.tls.enabled }}
            - {name: tls, mountPath: /etc/kafka/tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- if $c.Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "ringmain.tlsSecret" $c | quote }}, defaultMode: 0440, optional: {{ eq .suffix "check-size" }}}
        {{- end }}
{{- end }}
