{{/* The broker's key that a variable sets, or nothing. docs/container-image.md has the rules. */}}
{{- define "ringmain.keyOfVariable" -}}
{{- if regexMatch "^(KAFKA_(KRAFT_)?)?CLUSTER_ID$" . -}}
clusterId
{{- else if hasPrefix "KAFKA_" . -}}
{{ regexReplaceAll "^KAFKA_(CFG_)?" . "" | lower | replace "___" "-" | replace "_" "." | replace ".." "_" }}
{{- end -}}
{{- end }}

{{/* A variable's value, or its source. The API server adds an apiVersion to a fieldRef. */}}
{{- define "ringmain.valueOfVariable" -}}
{{- if .valueFrom -}}
from {{ toJson .valueFrom | replace `"apiVersion":"v1",` "" }}
{{- else -}}
{{ .value | default "" | trim }}
{{- end -}}
{{- end }}

{{/*
What the broker of a pod's spec reads, as JSON: its keys, clusterId, and the other variables as "variable NAME".
The spec is that of any release of the chart or of kubernetes.yaml, and may have been edited.
*/}}
{{- define "ringmain.settings" -}}
{{- $settings := dict -}}
{{- range .initContainers -}}
{{- if eq .name "configure" -}}
{{- $init := dict -}}
{{- range .env }}{{ $_ := set $init .name (include "ringmain.valueOfVariable" .) }}{{ end -}}
{{- $settings = dict "process.roles" "broker,controller" "listeners" (printf "%s,CONTROLLER://:9093" $init.LISTENERS)
    "advertised.listeners" $init.ADVERTISED "variable DOMAIN" $init.DOMAIN -}}
{{- range regexReplaceAll `(?m)([^\\](?:\\\\)*)\\\n[ \t]*` (get $init "SERVER_PROPERTIES") "${1}" | splitList "\n" -}}
{{- $pair := regexSplit `\s*[=:]\s*|\s+` (trim .) 2 -}}
{{- if regexMatch "^[^#!]" (first $pair) }}{{ $_ := set $settings (first $pair) (rest $pair | join "") }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range .containers -}}
{{- if eq .name "ringmain" -}}
{{- $env := .env -}}
{{- range $isPreferred := list false true -}}
{{- range $env -}}
{{- if and (eq $isPreferred (hasPrefix "KAFKA_CFG_" .name)) (not (has .name (list "POD" "NAMESPACE" "RINGMAIN_COMMAND_CONFIG"))) -}}
{{- $_ := set $settings (include "ringmain.keyOfVariable" .name | default (printf "variable %s" .name)) (include "ringmain.valueOfVariable" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $settings -}}
{{- end }}

{{/* The protocol, the mechanisms and the client authentication of a listener, as JSON. It takes a list of the settings and its name. */}}
{{- define "ringmain.listener" -}}
{{- $settings := first . -}}
{{- $name := last . -}}
{{- $map := get $settings "listener.security.protocol.map" | default "PLAINTEXT:PLAINTEXT" -}}
{{- $protocol := regexFind (printf "(^|,)%s:[A-Z_]+" $name) (upper $map | nospace) | splitList ":" | last -}}
{{- $listener := dict "protocol" $protocol -}}
{{- range $field, $key := dict "mechanisms" "sasl.enabled.mechanisms" "clientAuth" "ssl.client.auth" -}}
{{- $own := printf "listener.name.%s.%s" (lower $name) $key -}}
{{- $key = ternary $own $key (or (hasKey $settings $own) (and (eq $field "clientAuth") (ne $protocol "SSL"))) -}}
{{- $_ := set $listener $field (get $settings $key) -}}
{{- $_ := set $listener (printf "%sKey" $field) $key -}}
{{- end -}}
{{- toJson $listener -}}
{{- end }}
