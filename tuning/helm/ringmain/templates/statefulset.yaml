{{- include "ringmain.validate" . }}
{{- $text := include "ringmain.statefulSet" . }}
{{- $new := fromYaml $text }}
{{- with $new.Error }}{{ fail (printf "The values give an invalid StatefulSet: %s" .) }}{{ end }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ringmain.name" .) }}
{{- include "ringmain.checkLockouts" (dict "context" . "old" (dig "spec" "template" "spec" dict $running) "new" $new.spec.template.spec) }}
{{- include "ringmain.checkChanges" (dict "context" . "running" $running "new" $new) }}
{{- $text }}
