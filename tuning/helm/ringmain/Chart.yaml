apiVersion: v2
name: ringmain
description: A broker for the clients of Apache Kafka
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.28.0-0"
keywords: [kafka, streaming]
annotations:
  licenses: Apache-2.0
