{{/*
A Job that runs functions of files/jobs.sh. It takes context, key (in the value jobs), suffix, hooks, script and retries,
and optionally env, args and maps, which names the ConfigMaps of the file to apply.
*/}}
{{- define "ringmain.job" -}}
{{- $c := .context -}}
{{- $name := include "ringmain.name" $c -}}
{{- $jobs := $c.Values.jobs | default dict -}}
{{- $annotations := dict -}}
{{- with .hooks -}}
{{- $annotations = dict "helm.sh/hook" . "helm.sh/hook-delete-policy" "before-hook-creation" "helm.sh/hook-output-log-policy" "hook-failed" -}}
{{- end -}}
{{- range list (list $jobs.annotations "jobs.annotations") (list (get $jobs .key | default dict).annotations (printf "jobs.%s.annotations" .key)) -}}
{{- range $key, $value := include "ringmain.strings" . | fromYaml }}{{ $_ := set $annotations $key $value }}{{ end -}}
{{- end -}}
{{- /* This job runs before the chart's objects are created: in an upgrade that adds them, and in Argo CD's first sync. */ -}}
{{- $isEarly := eq .key "checkSize" -}}
{{- $account := ternary "" (include "ringmain.sharedAccount" $c) (and $isEarly (not (empty (include "ringmain.createsAccount" $c)))) -}}
{{- $hosts := list -}}
{{- range until (int $c.Values.controllers) }}{{ $hosts = append $hosts (printf "%s-%d.%s" $name . (include "ringmain.domain" $c)) }}{{ end -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ .suffix }}
  labels: {{- include "ringmain.labels" $c | nindent 4 }}
  {{- with $annotations }}
  annotations: {{- include "ringmain.strings" (list . "jobs.annotations") | trim | nindent 4 }}
  {{- end }}
spec:
  backoffLimit: {{ .retries }}
  {{- if .hooks }}
  ttlSecondsAfterFinished: 86400
  {{- end }}
  template:
    metadata:
      labels:
        app: {{ $name }}-jobs
        {{- with $jobs.podLabels }}{{ include "ringmain.strings" (list . "jobs.podLabels") | trim | nindent 8 }}{{ end }}
      {{- with $jobs.podAnnotations }}
      annotations: {{- include "ringmain.strings" (list . "jobs.podAnnotations") | trim | nindent 8 }}
      {{- end }}
    spec:
      {{- include "ringmain.pod" (list $c $account) | nindent 6 }}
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
          {{- $default := dict "requests" (dict "cpu" "50m" "memory" "64Mi") "limits" (dict "memory" "256Mi") }}
          resources: {{- $jobs.resources | default $default | toYaml | nindent 12 }}
          {{- include "ringmain.containerSecurity" $c | nindent 10 }}
          {{- /* bash keeps long here-strings in /tmp. */}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- range $index, $_ := .maps }}
            - {name: apply-{{ $index }}, mountPath: /etc/ringmain/apply-{{ printf "%03d" $index }}, readOnly: true}
            {{- end }}
            {{- if $c.Values.tls.enabled }}
            - {name: tls, mountPath: /etc/kafka/tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- range $index, $map := .maps }}
        - {name: apply-{{ $index }}, configMap: {name: {{ $map }}}}
        {{- end }}
        {{- if $c.Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "ringmain.tlsSecret" $c | quote }}, defaultMode: 0440, optional: {{ $isEarly }}}
        {{- end }}
{{- end }}
