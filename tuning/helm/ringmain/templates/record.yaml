# It outlasts the release, as the volumes do. An installation on those volumes compares its values with these.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ringmain.name" . }}-volumes
  labels: {{- include "ringmain.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- $pod := (include "ringmain.statefulSet" . | fromYaml).spec.template.spec }}
  safety: {{ include "ringmain.settings" $pod | fromJson | include "ringmain.safety" | quote }}
  exposure: {{ include "ringmain.exposure" . | quote }}
