{{- $v := .Values }}
{{- include "ringmain.job" (dict "context" . "suffix" "check-size" "hooks" "pre-upgrade,pre-rollback" "script" "check_size" "retries" 0) }}
---
{{ include "ringmain.job" (dict "context" . "suffix" "unregister" "hooks" "post-upgrade,post-rollback" "script" "unregister_surplus" "retries" 2) }}
{{- $users := $v.users }}
{{- $acls := $v.acls }}
{{- if and $v.auth.enabled $v.monitoring.passwordSecret.name }}
{{- $users = append $users (dict "name" "prometheus" "passwordSecret" $v.monitoring.passwordSecret) }}
{{- $acls = append $acls (dict "principal" "User:prometheus" "cluster" true "operations" (list "Describe")) }}
{{- end }}
{{- $env := list (dict "name" "MAX_WAIT" "value" (ternary "4m" "30s" .Release.IsInstall)) (dict "name" "SUBJECT" "value" (include "ringmain.subject" .)) }}
{{- $declared := list }}
{{- range $index, $user := $users }}
{{- $variable := printf "PASSWORD_%d" $index }}
{{- with $user.passwordSecret }}
{{- $env = append $env (dict "name" $variable "valueFrom" (dict "secretKeyRef" (dict "name" .name "key" (.key | default "password")))) }}
{{- $user = merge (dict "passwordEnv" $variable) (omit $user "passwordSecret") }}
{{- end }}
{{- $declared = append $declared $user }}
{{- end }}
{{- $file := dict "topics" $v.topics "users" $declared "acls" $acls "quotas" $v.quotas }}
{{- $env = append $env (dict "name" "FILE" "value" (toPrettyJson $file | include "ringmain.literal")) }}
{{- /* Not after a rollback, where older lists would prune topics or ask for fewer partitions. */}}
{{- if or $v.topics $users $acls $v.quotas }}
{{- /* A Job cannot be changed, so each revision has its own. */}}
{{- $revision := printf "apply-%s" (list $v .Release.Revision .Chart.Version | toJson | sha256sum | trunc 8) }}
---
{{ include "ringmain.job" (dict "context" . "suffix" (ternary "apply" $revision $v.applyAsHook) "hooks" (ternary "post-install,post-upgrade" "" $v.applyAsHook) "script" "apply_file \"$@\"" "retries" (ternary 2 6 $v.applyAsHook) "env" $env "args" $v.applyOptions) }}
{{- end }}
