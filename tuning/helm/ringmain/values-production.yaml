# Three secured nodes on separate machines. Add the image, a storage class with local NVMe drives, and the certificate.
shards: 6
resources:
  requests: {cpu: "7", memory: 28Gi}
  limits: {memory: 28Gi}
storage: {size: 1Ti}
antiAffinity: required
zones: {enabled: true}
terminationGracePeriodSeconds: 120
tls: {enabled: true}
auth: {enabled: true}
networkPolicy: {enabled: true}
config:
  auto.create.topics.enable: false
