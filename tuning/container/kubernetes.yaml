# A three-node cluster for Kubernetes 1.28 or newer: kubectl apply -f kubernetes.yaml
# Clients in the same namespace connect to ringmain:9092. The listeners have no encryption and no authentication.
# Replace both names of the image, and CLUSTER_ID. See docs/kubernetes.md.
# tuning/helm/manifest.sh generates this file from the Helm chart.
---
# The controller quorum and min.insync.replicas both need two of three nodes.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringmain
  labels:
    app.kubernetes.io/name: ringmain
    app.kubernetes.io/instance: "ringmain"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: ringmain}
---
# Gives each pod a name. The nodes need each other's names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: ringmain-nodes
  labels:
    app.kubernetes.io/name: ringmain
    app.kubernetes.io/instance: "ringmain"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: ringmain}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
    - {name: http, port: 9404}
---
# Readiness holds back evictions and updates, and a pod that serves clients can wait for it as long as another is absent.
apiVersion: v1
kind: Service
metadata:
  name: ringmain
  labels:
    app.kubernetes.io/name: ringmain
    app.kubernetes.io/instance: "ringmain"
spec:
  publishNotReadyAddresses: true
  selector: {app: ringmain}
  ports:
    - {name: kafka, port: 9092}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ringmain
  labels:
    app.kubernetes.io/name: ringmain
    app.kubernetes.io/instance: "ringmain"
spec:
  serviceName: ringmain-nodes
  replicas: 3
  # The first node cannot become ready without a second one. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: ringmain}
  template:
    metadata:
      labels:
        app: ringmain
        app.kubernetes.io/name: ringmain
        app.kubernetes.io/instance: "ringmain"
      annotations:
        kubectl.kubernetes.io/default-container: ringmain
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: ringmain}
      initContainers:
        - name: configure
          image: "ringmain"
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -ec
            - |
              # Writes the broker's file, and that of the commands. The pods after the voters are only brokers.
              roles=broker listeners=$LISTENERS advertised=$ADVERTISED
              if ((INDEX < CONTROLLERS)); then
                  roles+=,controller listeners+=,CONTROLLER://:9093 advertised+=,CONTROLLER://$POD.$DOMAIN:9093
              fi
              if [ -n "${EXTERNAL_HOST-}" ]; then
                  [[ $EXTERNAL_HOST != *:* ]] || EXTERNAL_HOST=[$EXTERNAL_HOST]
                  advertised+=,EXTERNAL://$EXTERNAL_HOST:$((FIRST_NODE_PORT ? FIRST_NODE_PORT + INDEX : 9095))
              fi
              printf '%s\n' "process.roles=$roles" "listeners=$listeners" "advertised.listeners=$advertised" \
                  ${rack:+"broker.rack=$rack"} "$SERVER_PROPERTIES" >/mnt/shared/config/server.properties
              echo "$CLIENT_PROPERTIES" >/mnt/shared/config/client.properties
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
            - {name: CONTROLLERS, value: "3"}
            - {name: DOMAIN, value: "ringmain-nodes.$(NAMESPACE).svc.cluster.local"}
            - {name: LISTENERS, value: "PLAINTEXT://:9092"}
            - {name: ADVERTISED, value: "PLAINTEXT://$(POD).$(DOMAIN):9092"}
            # Without wait.for.all.voters, two pods with new volumes would start an empty cluster while the third is down.
            - name: SERVER_PROPERTIES
              value: |-
                controller.quorum.voters=0@ringmain-0.$(DOMAIN):9093,1@ringmain-1.$(DOMAIN):9093,2@ringmain-2.$(DOMAIN):9093
                controller.listener.names=CONTROLLER
                default.replication.factor=3
                inter.broker.listener.name=PLAINTEXT
                leader.imbalance.check.interval.seconds=60
                listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
                min.insync.replicas=2
                ringmain.pin.threads=false
                ringmain.quorum.wait.for.all.voters=true
                ringmain.shards=2
            - name: CLIENT_PROPERTIES
              value: |-
                bootstrap.servers=$(POD).$(DOMAIN):9092
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /mnt/shared/config}
      containers:
        - name: ringmain
          image: "ringmain"
          imagePullPolicy: IfNotPresent
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: http, containerPort: 9404}
          env:
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            # `ringmain format random-uuid` prints a new id.
            - {name: CLUSTER_ID, value: "q1Sh3vXoQ0m7cJ2dYk8LwA"}
            # A subdirectory, because the top of a volume may have lost+found.
            - {name: KAFKA_LOG_DIRS, value: /var/lib/kafka/data/log}
            - {name: RINGMAIN_COMMAND_CONFIG, value: /mnt/shared/config/client.properties}
          # Updates and evictions wait for this. Copying a volume can take hours, and a restart would not help.
          startupProbe:
            httpGet: {path: /in-sync, port: http}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 1000000
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /live, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
