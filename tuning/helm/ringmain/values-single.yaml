# One node, for development and tests.
replicas: 1
controllers: 1
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 256Mi}
