{{/* The settings that all nodes share. The result is a variable's value, in which Kubernetes expands $(DOMAIN). */}}
{{- define "ringmain.serverProperties" -}}
{{- $v := .Values -}}
{{- $name := include "ringmain.name" . -}}
{{- $factor := min 3 (int $v.controllers) -}}
{{- $client := ternary "CLIENT" "PLAINTEXT" $v.tls.enabled -}}
{{- $protocol := ternary "SASL_SSL" (ternary "SSL" "PLAINTEXT" $v.tls.enabled) $v.auth.enabled -}}
{{- $map := list (printf "%s:%s" $client $protocol) (ternary "CONTROLLER:SSL,INTERNAL:SSL" "CONTROLLER:PLAINTEXT" $v.tls.enabled) -}}
{{- if $v.external.enabled }}{{ $map = append $map (printf "EXTERNAL:%s" $protocol) }}{{ end -}}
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
{{- $node := printf "User:%s" (include "ringmain.subject" .) -}}
{{- $keys = merge $keys (dict
    "sasl.enabled.mechanisms" "SCRAM-SHA-512,SCRAM-SHA-256"
    "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    "super.users" (prepend $v.auth.superUsers $node | join ";")) -}}
{{- end -}}
{{- range $key, $value := $v.config }}{{ $_ := set $keys $key $value }}{{ end -}}
controller.quorum.voters={{ range $index := until (int $v.controllers) }}{{ if $index }},{{ end }}{{ $index }}@{{ $name }}-{{ $index }}.$(DOMAIN):9093{{ end }}
{{- range $key, $value := $keys }}
{{- $items := list }}
{{- range ternary $value (list $value) (kindIs "slice" $value) }}
{{- /* toJson writes a large number without an exponent. */}}
{{- $items = append $items (ternary . (toJson .) (kindIs "string" .)) }}
{{- end }}
{{ printf "%s=%s" $key (join "," $items | replace "\\" "\\\\" | replace "\n" "\\n") | include "ringmain.literal" }}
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
