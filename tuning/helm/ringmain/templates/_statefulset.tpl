{{- define "ringmain.statefulSet" }}
{{- $v := .Values }}
{{- $name := include "ringmain.name" . }}
{{- $scheme := ternary ", scheme: HTTPS" "" $v.tls.enabled }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "ringmain.labels" . | nindent 4 }}
  annotations:
    ringmain/chart: {{ .Chart.Name | quote }}
    ringmain/fixed: {{ include "ringmain.fixed" . | quote }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ $v.replicas }}
  # The first node cannot become ready without a second one. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    metadata:
      labels:
        {{- $labels := omit ($v.podLabels | default dict) "app" }}
        app: {{ $name }}
        app.kubernetes.io/name: ringmain
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
        {{- with $labels }}{{ include "ringmain.strings" (list . "podLabels") | trim | nindent 8 }}{{ end }}
      annotations:
        kubectl.kubernetes.io/default-container: ringmain
        {{- with $v.podAnnotations }}{{ include "ringmain.strings" (list . "podAnnotations") | trim | nindent 8 }}{{ end }}
    spec:
      {{- include "ringmain.pod" (list . (include "ringmain.account" .)) | nindent 6 }}
      terminationGracePeriodSeconds: {{ $v.terminationGracePeriodSeconds }}
      {{- with $v.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq $v.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: {{ $name }}}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: {{ $name }}}
          {{- end }}
      {{- if $v.zones.enabled }}
      topologySpreadConstraints:
        - topologyKey: {{ $v.zones.label | quote }}
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: {{ $name }}}
      {{- end }}
      initContainers:
        - name: configure
          {{- include "ringmain.image" . | nindent 10 }}
          command:
            - bash
            - -ec
            - |
              {{- if $v.zones.enabled }}
              {{- .Files.Get "files/zone.sh" | trim | nindent 14 }}
              {{- end }}
              {{- .Files.Get "files/configure.sh" | trim | nindent 14 }}
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - {name: CONTROLLERS, value: "{{ $v.controllers }}"}
            - {name: DOMAIN, value: "{{ $name }}-nodes.$(NAMESPACE).{{ include "ringmain.svc" . }}"}
            {{- $external := ternary ",EXTERNAL://:9095" "" $v.external.enabled }}
            {{- if $v.tls.enabled }}
            - {name: LISTENERS, value: "CLIENT://:9092,INTERNAL://:9094{{ $external }}"}
            - {name: ADVERTISED, value: "CLIENT://$(POD).$(DOMAIN):9092,INTERNAL://$(POD).$(DOMAIN):9094"}
            {{- else }}
            - {name: LISTENERS, value: "PLAINTEXT://:9092{{ $external }}"}
            - {name: ADVERTISED, value: "PLAINTEXT://$(POD).$(DOMAIN):9092"}
            {{- end }}
            {{- if $v.external.enabled }}
            - {name: FIRST_NODE_PORT, value: "{{ ternary $v.external.firstNodePort 0 (eq $v.external.type "NodePort") }}"}
            - name: EXTERNAL_HOST
              {{- if $v.external.domain }}
              value: "$(POD).{{ $v.external.domain }}"
              {{- else if $v.external.host }}
              value: {{ $v.external.host | quote }}
              {{- else }}
              valueFrom:
                fieldRef: {fieldPath: status.hostIP}
              {{- end }}
            {{- end }}
            {{- if $v.zones.enabled }}
            - {name: ZONE_LABEL, value: {{ $v.zones.label | quote }}}
            - name: NODE
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            {{- end }}
            # Without wait.for.all.voters, two pods with new volumes would start an empty cluster while the third is down.
            - name: SERVER_PROPERTIES
              value: |- {{- include "ringmain.serverProperties" . | nindent 16 }}
            - name: CLIENT_PROPERTIES
              value: |- {{- include "ringmain.clientProperties" (dict "context" . "hosts" (list "$(POD).$(DOMAIN)")) | nindent 16 }}
          resources: {{- toYaml $v.resources | nindent 12 }}
          {{- include "ringmain.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /mnt/shared/config}
            {{- if $v.zones.enabled }}
            - {name: api, mountPath: /var/run/api}
            {{- end }}
      containers:
        - name: ringmain
          {{- include "ringmain.image" . | nindent 10 }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            {{- if $v.tls.enabled }}
            - {name: internal, containerPort: 9094}
            {{- end }}
            {{- if $v.external.enabled }}
            - {name: external, containerPort: 9095}
            {{- end }}
            - {name: http, containerPort: 9404}
          env:
            {{- /* Server-side apply refuses two variables of one name. */}}
            {{- $extra := list }}
            {{- range $v.extraEnv }}{{ $extra = append $extra .name }}{{ end }}
            {{- if not (has "KAFKA_NODE_ID" $extra) }}
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            {{- end }}
            {{- if not (has "CLUSTER_ID" $extra) }}
            # `ringmain format random-uuid` prints a new id.
            - {name: CLUSTER_ID, value: {{ include "ringmain.clusterId" . | quote }}}
            {{- end }}
            {{- if not (has "KAFKA_LOG_DIRS" $extra) }}
            # A subdirectory, because the top of a volume may have lost+found.
            - {name: KAFKA_LOG_DIRS, value: /var/lib/kafka/data/log}
            {{- end }}
            {{- if not (has "RINGMAIN_COMMAND_CONFIG" $extra) }}
            - {name: RINGMAIN_COMMAND_CONFIG, value: /mnt/shared/config/client.properties}
            {{- end }}
            {{- with include "ringmain.extraEnv" . }}{{ trim . | nindent 12 }}{{ end }}
          # Updates and evictions wait for this. Copying a volume can take hours, and a restart would not help.
          startupProbe:
            httpGet: {path: /in-sync, port: http{{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 1000000
          readinessProbe:
            httpGet: {path: /ready, port: http{{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /live, port: http{{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{- toYaml $v.resources | nindent 12 }}
          {{- include "ringmain.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if $v.tls.enabled }}
            - {name: tls, mountPath: /etc/kafka/tls, readOnly: true}
            {{- end }}
            {{- with $v.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        {{- if $v.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "ringmain.tlsSecret" . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- if $v.zones.enabled }}
        - name: api
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
        {{- with $v.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $v.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ $v.storage.size }}}
{{- end }}
