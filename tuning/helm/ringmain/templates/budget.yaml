# The controller quorum and min.insync.replicas both need two of three nodes.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ringmain.name" . }}
  labels: {{- include "ringmain.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: {{ include "ringmain.name" . }}}
