# The values of tuning/container/kubernetes.yaml. Its cluster id and the size of its volumes must stay as they are in running clusters.
clusterId: q1Sh3vXoQ0m7cJ2dYk8LwA
storage: {size: 100Gi}
shards: 2
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 4Gi}
