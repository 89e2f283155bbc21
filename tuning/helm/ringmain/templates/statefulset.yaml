{{- include "ringmain.validate" . }}
{{- $text := include "ringmain.statefulSet" . }}
{{- $new := fromYaml $text }}
{{- with $new.Error }}{{ fail (printf "The values give an invalid StatefulSet: %s" .) }}{{ end }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "ringmain.name" .) }}
{{- $old := dig "spec" "template" "spec" dict $running | include "ringmain.settings" | fromJson }}
{{- include "ringmain.checkLockouts" (dict "context" . "old" $old "new" (include "ringmain.settings" $new.spec.template.spec | fromJson)) }}
{{- include "ringmain.checkChanges" (dict "context" . "running" $running "new" $new) }}
{{- $text }}
