{{- $v := .Values }}
{{- $own := include "ringmain.monitoringEntries" . | fromJson }}
{{- if or $v.applyFile $v.topics $v.users $v.acls $v.quotas $own }}
{{- include "ringmain.checkApplyFile" . }}
{{- $file := include "ringmain.applyFile" . }}

{{- /* A client-side apply copies each object as JSON into an annotation, which holds 256 KiB. So the file has parts. */}}
{{- $lines := trimSuffix "\n" $file | splitList "\n" }}
{{- $parts := list }}
{{- $first := 0 }}
{{- $size := 0 }}
{{- range $index, $line := $lines }}
{{- $length := len (toJson $line) }}
{{- if and $size (gt (add $size $length) 240000) }}
{{- $parts = append $parts (slice $lines $first $index) }}
{{- $first = $index }}
{{- $size = 0 }}
{{- end }}
{{- $size = add $size $length }}
{{- end }}
{{- $parts = append $parts (slice $lines $first) }}

{{- /* The names depend on the content, so a job that is tried again after a rollback cannot prune by older lists. */}}
{{- $prefix := printf "%s-apply-%s" (include "ringmain.name" .) (sha256sum $file | trunc 8) }}
{{- $maps := list }}
{{- $paths := list }}
{{- range $index, $part := $parts }}
{{- $maps = append $maps (printf "%s-%d" $prefix $index) }}
{{- $paths = append $paths (printf "/etc/ringmain/apply-%03d/part" $index) }}
---
apiVersion: v1
kind: ConfigMap
data:
  part: |+2 {{- join "\n" $part | nindent 4 }}
metadata:
  name: {{ last $maps }}
  labels: {{- include "ringmain.labels" $ | nindent 4 }}
{{- end }}

{{- $env := list
    (dict "name" "MAX_WAIT" "value" (ternary "4m" "30s" .Release.IsInstall))
    (dict "name" "SUBJECT" "value" (include "ringmain.subject" . | include "ringmain.literal"))
    (dict "name" "PARTS" "value" (join " " $paths)) }}
{{- $secrets := dict }}
{{- range $index, $user := $v.users }}
{{- with $user.passwordSecret }}{{ $_ := set $secrets (printf "PASSWORD_%d" $index) . }}{{ end }}
{{- end }}
{{- $alone := dict }}
{{- range $list, $entry := $own }}
{{- $_ := set $secrets "MONITORING_PASSWORD" $v.monitoring.passwordSecret }}
{{- if not (index $v $list) }}{{ $_ := set $alone $list (list $entry) }}{{ end }}
{{- end }}
{{- with $alone }}{{ $env = append $env (dict "name" "MONITORING_FILE" "value" (toJson .)) }}{{ end }}
{{- range $variable, $secret := $secrets }}
{{- $env = append $env (dict "name" $variable "valueFrom" (dict "secretKeyRef" (dict "name" $secret.name "key" ($secret.key | default "password")))) }}
{{- end }}

{{- /* A Job cannot be changed, so each revision has its own. */}}
{{- $revision := printf "apply-%s" (list $v .Release.Revision .Chart.Version | toJson | sha256sum | trunc 8) }}
{{- /* Not after a rollback, where older lists would prune topics or ask for fewer partitions. */}}
{{- $hooks := ternary "post-install,post-upgrade" "" $v.applyAsHook }}
---
{{ include "ringmain.job" (dict "context" . "key" "apply" "suffix" (ternary "apply" $revision $v.applyAsHook) "hooks" $hooks "script" "apply_file \"$@\"" "retries" (ternary 2 6 $v.applyAsHook) "env" $env "args" $v.applyOptions "maps" $maps) }}
{{- end }}
