#!/bin/bash
# Prints tuning/container/kubernetes.yaml. It needs helm.
set -euo pipefail
cd "$(dirname "$0")"
cat <<'END'
# A three-node cluster for Kubernetes 1.28 or newer: kubectl apply -f kubernetes.yaml
# Clients in the same namespace connect to ringmain:9092. The listeners have no encryption and no authentication.
# Replace both names of the image, and CLUSTER_ID. See docs/kubernetes.md.
# tuning/helm/manifest.sh generates this file from the Helm chart.
END
helm template ringmain ringmain --values kubernetes-values.yaml --show-only=templates/{budget,services,statefulset}.yaml |
    grep -vE '^# Source:|app\.kubernetes\.io/(managed-by|version):|ringmain/(chart|fixed):|^  annotations:$|# shellcheck|^$'
