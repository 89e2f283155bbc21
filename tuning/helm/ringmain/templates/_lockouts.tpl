{{/* The memory limit of the broker of a pod's spec, in bytes, or nothing. */}}
{{- define "ringmain.memoryLimit" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 -}}
{{- range .containers -}}
{{- $limit := ((.resources).limits).memory | toJson | trimAll `"` -}}
{{- $number := regexFind "^[0-9.]+" $limit -}}
{{- $unit := get $units (trimPrefix $number $limit) -}}
{{- if and (eq .name "ringmain") $unit (float64 $number) }}{{ mulf $number $unit | ceil | int64 }}{{ end -}}
{{- end -}}
{{- end }}

{{/*
Fails for a key of config or extraEnv that is certain to lock out the clients or to stop the nodes. The probes stop an update
whose first pod the other nodes cannot use, but they see nothing of the clients' listeners.
It takes the chart's context, and the specs of the new and the old pods.
*/}}
{{- define "ringmain.checkLockouts" -}}
{{- $v := .context.Values -}}
{{- $old := include "ringmain.settings" .old | fromJson -}}
{{- $new := include "ringmain.settings" .new | fromJson -}}
{{- $client := ternary "CLIENT" "PLAINTEXT" $v.tls.enabled -}}
{{- $listener := include "ringmain.listener" (list $new $client) | fromJson -}}
{{- $problems := dict -}}

{{- /* By key: a pattern for its value, and what a value that does not match lacks. */ -}}
{{- $rules := dict
    "listeners" (list (printf `(?i)(^|,)\s*%s://(0\.0\.0\.0|\[::\])?:9092\b` $client) (printf "must have %s://:9092, to which the Services lead" $client))
    "advertised.listeners" (list (printf `(?i)(^|,)\s*%s://` $client) (printf "must have the listener %s" $client))
    "controller.listener.names" (list `(?i)^CONTROLLER\b` "must be CONTROLLER, the listener of the quorum's port")
    "ringmain.metrics.enable" (list "(?i)^true$" "must be true for the probes")
    "ringmain.metrics.port" (list "^9404$" "must be 9404 for the probes")
    "ringmain.metrics.host" (list `^(0\.0\.0\.0|\[?::\]?)$` "must be 0.0.0.0 or :: for the probes") -}}
{{- range $key, $value := $new -}}
{{- if and (regexMatch `^(listener\.name\.(client|plaintext|external)\.)?max\.connection(s|s\.per\.ip|\.creation\.rate)$` $key) (not (and (hasSuffix ".ip" $key) (get $new "max.connections.per.ip.overrides"))) -}}
{{- $_ := set $rules $key (list "[1-9]" "must be above 0, or no client can connect") -}}
{{- end -}}
{{- end -}}
{{- if gt (int $v.replicas) 1 -}}
{{- $_ := set $rules "node.id" (list "^$" "must differ between the pods") -}}
{{- $_ := set $rules "advertised.listeners" (list "^$" "must differ between the pods") -}}
{{- end -}}
{{- if $v.tls.enabled -}}
{{- $_ := set $rules "ringmain.http.listener.name" (list "(?i)^(CLIENT|EXTERNAL|INTERNAL)$" "must name a listener with TLS for the probes") -}}
{{- end -}}
{{- if $v.auth.enabled -}}
{{- $_ := set $rules "inter.broker.listener.name" (list "(?i)^INTERNAL$" "must be INTERNAL, where the nodes show their certificate") -}}
{{- $_ := set $rules "authorizer.class.name" (list `^(org\.apache\.kafka\.metadata\.authorizer\.StandardAuthorizer)$` "must be the chart's, which enforces the ACLs of auth.enabled") -}}
{{- range list "internal" "controller" -}}
{{- $_ := set $rules (printf "listener.name.%s.ssl.client.auth" .) (list "(?i)^(required|requested)$" "must be required, because the nodes know each other by their certificate") -}}
{{- end -}}
{{- end -}}
{{- range $key, $rule := $rules -}}
{{- if and (hasKey $new $key) (not (regexMatch (first $rule) (get $new $key))) }}{{ $_ := set $problems $key (last $rule) }}{{ end -}}
{{- end -}}

{{- $protocols := include "ringmain.protocols" .context | fromJson -}}
{{- range $name, $protocol := pick $protocols $client "INTERNAL" (ternary "CONTROLLER" "" $v.auth.enabled) -}}
{{- if ne $protocol (include "ringmain.listener" (list $new $name) | fromJson).protocol -}}
{{- $_ := set $problems "listener.security.protocol.map" (printf "must have %s:%s, which follows from tls.enabled and auth.enabled" $name $protocol) -}}
{{- end -}}
{{- end -}}

{{- if eq $listener.protocol "SASL_SSL" -}}
{{- $users := dict -}}
{{- range $index, $user := $v.users }}{{ $_ := set $users (printf "users[%d]" $index) (or $user.mechanisms $user.mechanism) }}{{ end -}}
{{- if $v.monitoring.passwordSecret.name }}{{ $_ := set $users "the user prometheus" "" }}{{ end -}}
{{- range $user, $mechanisms := $users -}}
{{- $usable := regexFindAll "SCRAM-SHA-[0-9]+" (toJson $mechanisms | upper) -1 | default (list "SCRAM-SHA-512" "SCRAM-SHA-256") -}}
{{- if and (not (regexMatch (join "|" $usable) (upper $listener.mechanisms))) (ne $listener.mechanisms "SCRAM-SHA-512,SCRAM-SHA-256") -}}
{{- $_ := set $problems $listener.mechanismsKey (printf "must have %s, with which %s logs in" (join " or " $usable) $user) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- if and (not $v.tls.enabled) (get $new "authorizer.class.name") (eq $listener.protocol "PLAINTEXT")
    (not (regexMatch `User:ANONYMOUS|^from |\$[({]` (get $new "super.users"))) (ne (lower (get $new "allow.everyone.if.no.acl.found")) "true") -}}
{{- $_ := set $problems "authorizer.class.name" "needs tls.enabled and auth.enabled, or it refuses the nodes and all clients as User:ANONYMOUS" -}}
{{- end -}}

{{- /* These are the limits below which /in-sync fails with low-memory. */ -}}
{{- $_ := set $old "resources.limits.memory" (include "ringmain.memoryLimit" .old) -}}
{{- with include "ringmain.memoryLimit" .new -}}
{{- $_ := set $new "resources.limits.memory" . -}}
{{- if lt (int64 .) 67108864 }}{{ $_ := set $problems "resources.limits.memory" "must be at least 64Mi, or the brokers can run out of memory for connections" }}{{ end -}}
{{- end -}}
{{- with get $new "ringmain.memory.bytes" | int64 -}}
{{- if lt . 16777216 }}{{ $_ := set $problems "ringmain.memory.bytes" "must be at least 16777216, or the brokers can run out of memory for connections" }}{{ end -}}
{{- end -}}

{{- /* A value from a Secret or another variable is not known here, and one that the cluster already runs with is no change. */ -}}
{{- range $key, $problem := $problems -}}
{{- $value := get $new $key -}}
{{- if not (or (regexMatch `^from |\$[({]` $value) (has $key ($v.uncheckedConfig | default list)) (and (hasKey $old $key) (eq $value (get $old $key)))) -}}
{{- fail (printf "%s %s. Correct it in the values. If the value is intended, add: --set uncheckedConfig[%d]=%s" $key $problem (len ($v.uncheckedConfig | default list)) $key) -}}
{{- end -}}
{{- end -}}
{{- end }}
