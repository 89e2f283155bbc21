{{/* The comparison of the new values with the cluster. `lookup` finds nothing under `helm template`, so nothing is compared there. */}}

{{/* A line of a refusal. It takes a list of the key, the old and the new value. Any variable may hold a secret. */}}
{{- define "ringmain.change" -}}
{{- $isSecret := regexMatch `(?i)^variable |password|secret|credential|jaas|scram\.users|certificate|(token|key|key\.id|string)$|^(command|args)$` (first .) -}}
{{- $shown := list -}}
{{- range rest . -}}
{{- $value := regexReplaceAll "://[^/@]*@" . "://(hidden)@" -}}
{{- $shown = append $shown (ternary "(not set)" (ternary "(hidden)" $value (and $isSecret (ne (first $) "variable DOMAIN"))) (empty .)) -}}
{{- end -}}
{{ printf "\n  %s: %s" (first .) (join " -> " $shown) }}
{{- end }}

{{/*
What decides which records are kept and who is admitted, with the broker's defaults, as JSON. It takes the settings.
It has no secrets.
*/}}
{{- define "ringmain.safety" -}}
{{- $safety := dict "log.retention.bytes" "-1" "log.cleanup.policy" "delete" "log.cleaner.delete.retention.ms" "86400000"
    "log.cleaner.min.compaction.lag.ms" "0" "offsets.retention.minutes" "10080" "log.dirs" "" "metadata.log.dir" ""
    "ringmain.tier.url" "" "rsm.config.storage.s3.bucket.name" "" "rsm.config.key.prefix" "" "remote.log.storage.system.enable" ""
    "ringmain.durability" "flushed" "authorizer.class.name" "" "ringmain.without.authorizer" "false" "allow.everyone.if.no.acl.found" "false"
    "unclean.leader.election.enable" "false" "log.cleaner.enable" "true" "ringmain.topic.undelete.ms" "0" -}}
{{- range $key, $_ := $safety }}{{ with get $ $key }}{{ $_ := set $safety $key (regexReplaceAll "://[^/@]*@" . "://") }}{{ end }}{{ end -}}
{{- if and (hasKey . "log.cleanup.policy") (not (get . "log.cleanup.policy")) }}{{ $_ := set $safety "log.cleanup.policy" "(empty)" }}{{ end -}}
{{- $retention := "log.retention.hours=168" -}}
{{- range list "log.retention.hours" "log.retention.minutes" "log.retention.ms" -}}
{{- if get $ . }}{{ $retention = printf "%s=%s" . (get $ .) }}{{ end -}}
{{- end -}}
{{- $_ := set $safety "retention" $retention -}}
{{- range regexFindAll "[A-Z_]+://" (get . "listeners" | upper) -1 -}}
{{- $name := trimSuffix "://" . -}}
{{- if not (has $name (list "CONTROLLER" "INTERNAL")) -}}
{{- $listener := include "ringmain.listener" (list $ $name) | fromJson -}}
{{- $_ := set $safety (printf "protocol of %s" $name) $listener.protocol -}}
{{- if contains "SASL" $listener.protocol }}{{ $_ := set $safety (printf "sasl.enabled.mechanisms of %s" $name) (upper $listener.mechanisms) }}{{ end -}}
{{- if contains "SSL" $listener.protocol }}{{ $_ := set $safety (printf "ssl.client.auth of %s" $name) (lower $listener.clientAuth | default "none") }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $safety -}}
{{- end }}

{{/* Whom the other objects of the release admit, and what its job may prune, as JSON. */}}
{{- define "ringmain.exposure" -}}
{{- $v := .Values -}}
{{- $isRestricted := dict "networkPolicy.enabled" $v.networkPolicy.enabled
    "networkPolicy.clients" (and $v.networkPolicy.enabled $v.networkPolicy.clients)
    "networkPolicy.http" (and $v.networkPolicy.enabled $v.networkPolicy.http) -}}
{{- if $v.external.enabled }}{{ $_ := set $isRestricted "external.loadBalancerSourceRanges" $v.external.loadBalancerSourceRanges }}{{ end -}}
{{- $hasPrefixes := or (hasKey $v "managedPrefixes") (regexMatch `(?m)^[^#]*managedPrefixes"?:` ($v.applyFile | default "")) -}}
{{- if or $hasPrefixes (contains "--prune" (join " " $v.applyOptions)) }}{{ $_ := set $isRestricted "managedPrefixes" $hasPrefixes }}{{ end -}}
{{- range $key, $value := $isRestricted }}{{ $_ := set $isRestricted $key (ternary "open" "restricted" (empty $value)) }}{{ end -}}
{{- toJson $isRestricted -}}
{{- end }}

{{/* A limit of "ringmain.safety" as a number, in which no limit is the highest. Nothing if it is not known. */}}
{{- define "ringmain.limit" -}}
{{- $number := splitList "=" . | last -}}
{{- if regexMatch "^-[0-9]+$" $number -}}
1e30
{{- else if regexMatch `^\+?[0-9]+$` $number -}}
{{ mulf $number (ternary 3600000 (ternary 60000 1 (contains ".minutes=" .)) (contains ".hours=" .)) }}
{{- end -}}
{{- end }}

{{/* The changes that delete records, admit somebody or lock out clients. It takes a list of the old and the new "ringmain.safety". */}}
{{- define "ringmain.unsafeChanges" -}}
{{- $old := first . -}}
{{- $new := last . -}}
{{- $getsAuthorizer := and (not (get $old "authorizer.class.name")) (get $new "authorizer.class.name") -}}
{{- $unsafeValues := dict "authorizer.class.name" "" "ringmain.without.authorizer" "true" "allow.everyone.if.no.acl.found" "true" "ringmain.durability" "os"
    "unclean.leader.election.enable" "true" "log.cleaner.enable" "true" -}}
{{- range $key, $was := $old -}}
{{- $is := get $new $key -}}
{{- $isUnsafe := false -}}
{{- if not (hasKey $new $key) -}}
{{- $isUnsafe = hasPrefix "protocol " $key -}}
{{- else if eq $was $is -}}
{{- else if regexMatch `retention|\.lag\.|undelete` $key -}}
{{- $before := include "ringmain.limit" $was -}}
{{- $after := include "ringmain.limit" $is -}}
{{- $isUnsafe = and (ne $after "1e30") (or (not $before) (not $after) (lt (float64 $after) (float64 $before))) -}}
{{- else if eq $key "log.cleanup.policy" -}}
{{- range without (nospace $is | splitList ",") "(empty)" }}{{ $isUnsafe = or $isUnsafe (not (contains . $was)) }}{{ end -}}
{{- else if hasPrefix "sasl." $key | or (eq $key "log.dirs") -}}
{{- range nospace $was | splitList "," }}{{ $isUnsafe = or $isUnsafe (not (has . (nospace $is | splitList ","))) }}{{ end -}}
{{- else if hasKey $unsafeValues $key -}}
{{- $isUnsafe = eq (lower $is) (get $unsafeValues $key) -}}
{{- else if hasPrefix "ssl." $key -}}
{{- $isUnsafe = and (not $getsAuthorizer) (has "required" (list $was $is)) -}}
{{- else if hasPrefix "protocol " $key -}}
{{- $isUnsafe = not (and $getsAuthorizer (eq $is "SASL_SSL")) -}}
{{- else if eq $key "remote.log.storage.system.enable" -}}
{{- $isUnsafe = and (eq (lower $was) "true" | or (get $old "ringmain.tier.url")) (eq (lower $is) "false" | or (not (or $is (get $new "ringmain.tier.url")))) -}}
{{- else -}}
{{- $isUnsafe = or (eq $key "metadata.log.dir") (not (has $was (list "" "open"))) -}}
{{- end -}}
{{- if $isUnsafe }}{{ include "ringmain.change" (list $key $was $is) }}{{ end -}}
{{- end -}}
{{- end }}

{{/* All that an adoption compares, as JSON. It takes a StatefulSet. */}}
{{- define "ringmain.adoptable" -}}
{{- $pod := .spec.template.spec -}}
{{- /* kubernetes.yaml of 0.6 relies on these defaults. */ -}}
{{- $all := dict "inter.broker.listener.name" "PLAINTEXT" "leader.imbalance.check.interval.seconds" "300"
    "listener.security.protocol.map" "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT" -}}
{{- range $key, $value := include "ringmain.settings" $pod | fromJson }}{{ $_ := set $all $key $value }}{{ end -}}
{{- $fields := pick $pod "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "priorityClassName" "serviceAccountName"
    "imagePullSecrets" "terminationGracePeriodSeconds" "hostNetwork" -}}
{{- $_ := set $fields "replicas" .spec.replicas -}}
{{- $_ := set $fields "podSecurityContext" $pod.securityContext -}}
{{- range .spec.volumeClaimTemplates -}}
{{- $prefix := ternary "storage" (printf "claim %s" .metadata.name) (eq .metadata.name "data") -}}
{{- $_ := set $fields (printf "%s.size" $prefix) .spec.resources.requests.storage -}}
{{- $_ := set $fields (printf "%s.className" $prefix) .spec.storageClassName -}}
{{- end -}}
{{- range concat $pod.containers ($pod.initContainers | default list) -}}
{{- if eq .name "ringmain" -}}
{{- $fields = merge $fields (pick . "image" "imagePullPolicy" "command" "args" "envFrom") -}}
{{- range $kind, $amounts := .resources }}{{ range $name, $amount := $amounts -}}
{{- $_ := set $fields (printf "resources.%s.%s" $kind $name) $amount -}}
{{- end }}{{ end -}}
{{- range .volumeMounts -}}
{{- if not (has .mountPath (list "/tmp" "/mnt/shared/config")) -}}
{{- $_ := set $fields (printf "volume at %s" .mountPath) (list .name .subPath | compact | join "/") -}}
{{- end -}}
{{- end -}}
{{- else if ne .name "configure" -}}
{{- $_ := set $fields (printf "container %s" .name) .image -}}
{{- end -}}
{{- end -}}
{{- range $key, $value := $fields -}}
{{- if $value }}{{ $_ := set $all $key (ternary $value (toJson $value) (kindIs "string" $value)) }}{{ end -}}
{{- end -}}
{{- toJson $all -}}
{{- end }}

{{/* The broker's variables that kubectl has set. Helm leaves them in place. It takes the running StatefulSet, and prints JSON. */}}
{{- define "ringmain.kubectlVariables" -}}
{{- $owned := dict -}}
{{- range .metadata.managedFields -}}
{{- if hasPrefix "kubectl" .manager -}}
{{- $owned = merge $owned (dig "fieldsV1" "f:spec" "f:template" "f:spec" "f:containers" `k:{"name":"ringmain"}` "f:env" dict .) -}}
{{- end -}}
{{- end -}}
{{- $variables := list -}}
{{- range .spec.template.spec.containers -}}
{{- range ternary .env list (eq .name "ringmain") -}}
{{- if hasKey $owned (printf `k:{"name":%q}` .name) }}{{ $variables = append $variables . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $variables -}}
{{- end }}

{{/* Those of them that the new StatefulSet lacks, as JSON. It takes a list of the running and the new one. */}}
{{- define "ringmain.leftovers" -}}
{{- $names := list -}}
{{- range (first (last .).spec.template.spec.containers).env }}{{ $names = append $names .name }}{{ end -}}
{{- $leftovers := list -}}
{{- range include "ringmain.kubectlVariables" (first .) | fromJsonArray -}}
{{- if not (has .name $names) }}{{ $leftovers = append $leftovers . }}{{ end -}}
{{- end -}}
{{- toJson $leftovers -}}
{{- end }}

{{/* The command that removes variables. It takes a list of the chart's context and the variables. */}}
{{- define "ringmain.unsetCommand" -}}
kubectl set env --namespace {{ (first .).Release.Namespace }} statefulset/{{ include "ringmain.name" (first .) }} --containers ringmain
{{- range last . }} {{ .name }}-{{ end -}}
{{- end }}

{{/* The names of the clusters that the release has before an upgrade, without those of the chart's other aliases. */}}
{{- define "ringmain.otherNames" -}}
{{- $names := list -}}
{{- if .Release.IsUpgrade -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- if and (dig "annotations" "ringmain/fixed" "" .metadata) (eq $.Release.Name (dig "labels" "app.kubernetes.io/instance" "" .metadata))
    (eq $.Chart.Name (dig "annotations" "ringmain/chart" $.Chart.Name .metadata)) -}}
{{- $names = append $names .metadata.name -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- join ", " $names -}}
{{- end }}

{{/* It takes the chart's context, the running StatefulSet, which may be empty, and the new one. */}}
{{- define "ringmain.checkChanges" -}}
{{- $c := .context -}}
{{- $name := include "ringmain.name" $c -}}
{{- $namespace := $c.Release.Namespace -}}
{{- $settings := include "ringmain.settings" .new.spec.template.spec | fromJson -}}
{{- $safety := include "ringmain.safety" $settings | fromJson -}}
{{- $old := dig "spec" "template" "spec" dict .running | include "ringmain.settings" | fromJson | include "ringmain.safety" | fromJson -}}
{{- $exposure := include "ringmain.exposure" $c | fromJson -}}
{{- $record := (lookup "v1" "ConfigMap" $namespace (printf "%s-volumes" $name)).data | default dict -}}
{{- $fixed := dig "metadata" "annotations" "ringmain/fixed" "" .running -}}
{{- if and $fixed (ne $fixed (include "ringmain.fixed" $c)) -}}
{{- fail (printf "These values of the running cluster cannot change: %s" $fixed) -}}
{{- end -}}
{{- $heading := "These changes can delete records, admit somebody or lock out clients. Is a values file missing?" -}}
{{- $changes := "" -}}

{{- if and .running (or $c.Release.IsInstall (not $fixed)) -}}
{{- $heading = printf "Helm would take over the StatefulSet %s with these changes." $name -}}
{{- $old := include "ringmain.adoptable" .running | fromJson -}}
{{- $new := include "ringmain.adoptable" .new | fromJson -}}
{{- range concat (keys $old) (keys $new) | uniq | sortAlpha -}}
{{- if ne (get $old .) (get $new .) }}{{ $changes = print $changes (include "ringmain.change" (list . (get $old .) (get $new .))) }}{{ end -}}
{{- end -}}
{{- $id := get $old "clusterId" -}}
{{- $voters := regexFindAll "@" (get $old "controller.quorum.voters") -1 | len -}}
{{- if and (regexMatch "^[A-Za-z0-9_-]{22}$" $id) (ne $id $new.clusterId) -}}
{{- fail (printf "%s%s\nThe cluster id cannot change. Add: --set clusterId=%s" $heading $changes $id) -}}
{{- else if and $voters (ne $voters (int $c.Values.controllers)) -}}
{{- fail (printf "%s%s\nThe number of controllers cannot change. Add: --set controllers=%d" $heading $changes $voters) -}}
{{- end -}}

{{- else if .running -}}
{{- $changes = include "ringmain.unsafeChanges" (list $old $safety) -}}
{{- /* Pod 0 is updated last. While it has the old values, an update has not ended, and the way back to them is open. */ -}}
{{- if $changes -}}
{{- with (lookup "v1" "Pod" $namespace (printf "%s-0" $name)).spec -}}
{{- $first := include "ringmain.settings" . | fromJson | include "ringmain.safety" -}}
{{- if eq $first (toJson $safety) }}{{ $changes = "" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $changes = print $changes (include "ringmain.unsafeChanges" (list (get $record "exposure" | default "{}" | fromJson) $exposure)) -}}

{{- else if include "ringmain.otherNames" $c -}}
{{- $heading = "Helm would delete the running cluster, and start another under a new name. Is a values file with fullnameOverride missing?" -}}
{{- $changes = include "ringmain.change" (list "name" (include "ringmain.otherNames" $c) $name) -}}

{{- /* The StatefulSet has labeled its claims, so one that was created in advance does not count. */ -}}
{{- else if eq $name (dig "metadata" "labels" "app" "" (lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-0" $name))) -}}
{{- if $record.safety -}}
{{- $heading = print "The volumes of an earlier installation exist. " $heading -}}
{{- $changes = include "ringmain.unsafeChanges" (list (merge (fromJson $record.safety) (fromJson $record.exposure)) (merge dict $safety $exposure)) -}}
{{- else if not (pick $settings "log.retention.hours" "log.retention.minutes" "log.retention.ms") -}}
{{- $heading = "The volumes of an earlier installation exist, and the default retention would delete their records after seven days." -}}
{{- $changes = include "ringmain.change" (list "retention" "(unknown)" $safety.retention) -}}
{{- if not (get $safety "authorizer.class.name") }}{{ $changes = print $changes (include "ringmain.change" (list "auth.enabled" "(unknown)" "false")) }}{{ end -}}
{{- end -}}
{{- end -}}

{{- $token := printf "changes-%s" (sha256sum $changes | trunc 8) -}}
{{- if and $changes (ne $token ($c.Values.acceptChanges | default "")) -}}
{{- fail (printf "%s%s\nTo keep a value, put it into the chart's values; a broker's key belongs in config, and a variable in extraEnv. To accept exactly these changes, add: --set acceptChanges=%s" $heading $changes $token) -}}
{{- end -}}

{{- /* Not during an adoption, before which the pods of 0.6 need their variables. */ -}}
{{- if and $fixed (not $c.Release.IsInstall) -}}
{{- with include "ringmain.leftovers" (list .running .new) | fromJsonArray -}}
{{- $kept := include "ringmain.settings" (dict "containers" (list (dict "name" "ringmain" "env" .))) | fromJson -}}
{{- $overrides := include "ringmain.unsafeChanges" (list $safety (merge dict $kept $settings | include "ringmain.safety" | fromJson)) -}}
{{- if gt (int $c.Values.replicas) (int $c.Values.controllers) }}{{ $_ := set $settings "process.roles" "broker" }}{{ end -}}
{{- range $key, $value := ternary $kept dict (empty $overrides) -}}
{{- if and (hasKey $settings $key) (ne $value (get $settings $key)) -}}
{{- $overrides = print $overrides (include "ringmain.change" (list $key (get $settings $key) $value)) -}}
{{- end -}}
{{- end -}}
{{- if $overrides -}}
{{- /* Removing them must not expose a shorter retention of the running file. */ -}}
{{- $pod := $.running.spec.template.spec -}}
{{- $broker := deepCopy (first $pod.containers) -}}
{{- range . }}{{ $_ := set $broker "env" (without $broker.env .) }}{{ end -}}
{{- $bare := include "ringmain.settings" (dict "initContainers" $pod.initContainers "containers" (list $broker)) | fromJson | include "ringmain.safety" | fromJson -}}
{{- $advice := "Put those variables into extraEnv, with the values that you want, and add --force-conflicts." -}}
{{- if not (include "ringmain.unsafeChanges" (list $old $bare)) }}{{ $advice = print "First run: " (include "ringmain.unsetCommand" (list $c .)) }}{{ end -}}
{{- fail (printf "Variables that kubectl has set would override the chart's values.%s\n%s" $overrides $advice) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
