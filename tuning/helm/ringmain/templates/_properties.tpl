{{/* The security protocols of the chart's listeners, as JSON. */}}
{{- define "ringmain.protocols" -}}
{{- $v := .Values -}}
{{- $client := ternary "SASL_SSL" (ternary "SSL" "PLAINTEXT" $v.tls.enabled) $v.auth.enabled -}}
{{- $protocols := ternary (dict "CLIENT" $client "CONTROLLER" "SSL" "INTERNAL" "SSL") (dict "PLAINTEXT" $client "CONTROLLER" $client) $v.tls.enabled -}}
{{- if $v.external.enabled }}{{ $_ := set $protocols "EXTERNAL" $client }}{{ end -}}
{{- toJson $protocols -}}
{{- end }}

{{/* An escaped value of config or extraEnv, with what the nodes need added. It takes a list of the chart's context, the key and the value. */}}
{{- define "ringmain.merged" -}}
{{- $c := first . -}}
{{- $v := $c.Values -}}
{{- $key := index . 1 -}}
{{- $value := last . -}}
{{- $subject := include "ringmain.subject" $c -}}
{{- $separator := "," -}}
{{- $needed := list -}}
{{- if eq $key "listener.security.protocol.map" -}}
{{- range $name, $protocol := include "ringmain.protocols" $c | fromJson -}}
{{- if not (regexMatch (printf `(?i)(^|,)\s*%s\s*:|\$[({]` $name) $value) }}{{ $needed = append $needed (printf "%s:%s" $name $protocol) }}{{ end -}}
{{- end -}}
{{- else if not $v.tls.enabled -}}
{{- else if eq $key "super.users" -}}
{{- $separator = ";" -}}
{{- $needed = prepend ($v.auth.superUsers | default list) (printf "User:%s" $subject) -}}
{{- else if and (regexMatch `^(listener\.name\.(internal|controller)\.)?ssl\.principal\.mapping\.rules$` $key) (include "ringmain.hasAuthorizer" $c) $value -}}
{{- $needed = list (printf "RULE:^(%s)$/$1/" (regexQuoteMeta $subject | replace "/" `\/`)) -}}
{{- else if eq $key "config.providers" -}}
{{- $needed = list "dir" -}}
{{- else if and (eq $key "config.providers.dir.param.allowed.paths") $value -}}
{{- $needed = list "/etc/kafka/tls" -}}
{{- end -}}
{{- $present := regexSplit (printf `\s*%s\s*` $separator) (trim $value) -1 -}}
{{- $items := list -}}
{{- range $needed -}}
{{- $item := include "ringmain.escaped" . -}}
{{- if not (has $item $present) }}{{ $items = append $items $item }}{{ end -}}
{{- end -}}
{{- append $items $value | compact | join $separator -}}
{{- end }}

{{/* Not empty if the nodes need their principal. */}}
{{- define "ringmain.hasAuthorizer" -}}
{{- if or .Values.auth.enabled (get (.Values.config | default dict) "authorizer.class.name") }}true{{ end -}}
{{- range .Values.extraEnv }}{{ if eq (include "ringmain.keyOfVariable" (toString .name)) "authorizer.class.name" }}true{{ end }}{{ end -}}
{{- end }}

{{/* Text as the value of a properties file, within a variable. */}}
{{- define "ringmain.escaped" -}}
{{ regexReplaceAll `^[ \t]` (replace `\` `\\` . | replace "\n" `\n` | replace "\r" `\r`) `\${0}` | include "ringmain.literal" }}
{{- end }}

{{/* The variables of extraEnv. They override the file, so the nodes' needs are added to them too. */}}
{{- define "ringmain.extraEnv" -}}
{{- range $index, $variable := .Values.extraEnv -}}
{{- $path := printf "extraEnv[%d]" $index -}}
{{- $name := include "ringmain.text" (list .name (print $path ".name")) -}}
{{- $value := "" -}}
{{- if .valueFrom -}}
{{- $value = printf "$(GIVEN_%s)" $name -}}
{{- else if not (kindIs "invalid" .value) -}}
{{- $value = include "ringmain.text" (list .value (print $path ".value")) -}}
{{- end -}}
{{- $merged := include "ringmain.merged" (list $ (include "ringmain.keyOfVariable" $name) $value) -}}
{{- if .valueFrom }}
- {name: {{ ternary $name (print "GIVEN_" $name) (eq $merged $value) | quote }}, valueFrom: {{ toJson .valueFrom }}}
{{- end -}}
{{- if or (not .valueFrom) (ne $merged $value) }}
- {name: {{ quote $name }}, value: {{ quote $merged }}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The settings that all nodes share. The result is a variable's value, in which Kubernetes expands $(DOMAIN). */}}
{{- define "ringmain.serverProperties" -}}
{{- $v := .Values -}}
{{- $name := include "ringmain.name" . -}}
{{- $factor := min 3 (int $v.controllers) -}}
{{- $protocols := include "ringmain.protocols" . | fromJson -}}
{{- $map := list -}}
{{- range $listener := list "CLIENT" "PLAINTEXT" "CONTROLLER" "INTERNAL" "EXTERNAL" -}}
{{- with get $protocols $listener }}{{ $map = append $map (printf "%s:%s" $listener .) }}{{ end -}}
{{- end -}}
{{- $keys := dict
    "controller.listener.names" "CONTROLLER"
    "inter.broker.listener.name" (ternary "INTERNAL" "PLAINTEXT" $v.tls.enabled)
    "listener.security.protocol.map" $map
    "default.replication.factor" $factor
    "min.insync.replicas" (max 1 (sub $factor 1))
    "leader.imbalance.check.interval.seconds" 60
    "ringmain.quorum.wait.for.all.voters" true
    "ringmain.shards" $v.shards
    "ringmain.pin.threads" false -}}
{{- if $v.tls.enabled -}}
{{- $keys = merge $keys (dict
    "config.providers" "dir"
    "config.providers.dir.class" "org.apache.kafka.common.config.provider.DirectoryConfigProvider"
    "config.providers.dir.param.allowed.paths" "/etc/kafka/tls"
    "ssl.keystore.type" "PEM"
    "ssl.keystore.key" "${dir:/etc/kafka/tls:tls.key}"
    "ssl.keystore.certificate.chain" "${dir:/etc/kafka/tls:tls.crt}"
    "ssl.truststore.type" "PEM"
    "ssl.truststore.location" "/etc/kafka/tls/ca.crt"
    "ssl.allow.san.changes" true
    "listener.name.internal.ssl.client.auth" "required"
    "listener.name.controller.ssl.client.auth" "required"
    "ringmain.http.listener.name" "CLIENT") -}}
{{- end -}}
{{- if $v.auth.enabled -}}
{{- $keys = merge $keys (dict
    "sasl.enabled.mechanisms" "SCRAM-SHA-512,SCRAM-SHA-256"
    "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer") -}}
{{- end -}}
{{- if and $v.tls.enabled (include "ringmain.hasAuthorizer" .) }}{{ $_ := set $keys "super.users" "" }}{{ end -}}
{{- range $key, $value := $v.config }}{{ $_ := set $keys $key $value }}{{ end -}}
controller.quorum.voters={{ range $index := until (int $v.controllers) }}{{ if $index }},{{ end }}{{ $index }}@{{ $name }}-{{ $index }}.$(DOMAIN):9093{{ end }}
{{- range $key, $value := $keys }}
{{- $text := include "ringmain.setting" (list $value $key "config") }}
{{- if or (regexMatch `^$|^[#!]|[\s=:\\]` $key) (regexMatch `[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\x{2028}\x{2029}\x{feff}]` (print $key $text)) }}
{{- fail (printf "config.%s has a character that the broker's file cannot hold. Remove it." $key) }}
{{- end }}
{{ include "ringmain.literal" $key }}={{ include "ringmain.merged" (list $ $key (include "ringmain.escaped" $text)) }}
{{- end }}
{{- end }}

{{/* For commands in the pods and the hooks, which have the rights of a node. It takes the chart's context and the hosts. */}}
{{- define "ringmain.clientProperties" -}}
{{- $tls := .context.Values.tls.enabled -}}
bootstrap.servers={{ range $index, $host := .hosts }}{{ if $index }},{{ end }}{{ $host }}:{{ ternary 9094 9092 $tls }}{{ end }}
{{- if $tls }}
security.protocol=SSL
ssl.key.location=/etc/kafka/tls/tls.key
ssl.certificate.location=/etc/kafka/tls/tls.crt
ssl.ca.location=/etc/kafka/tls/ca.crt
{{- end }}
{{- end }}
