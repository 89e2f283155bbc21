"""Code that the Python tests share.

  broker        a single Ringmain node
  nodes         Ringmain and Apache Kafka nodes as processes, and clusters of them
  ports         ports that parallel tests do not share
  network       a network namespace for each node, with links that can be cut
  secure        TLS, SASL and an authorizer for the nodes and the clients of a cluster
  minio         an S3 server, and a proxy that injects faults
  frames        request frames and record batches as bytes
  wire          any Kafka message as a dictionary, encoded with the schemas in Apache Kafka's jar
  topics, load  producing, consuming and comparing replicas; an idempotent load that verifies its records
  transactions  a transactional client that verifies exactly-once delivery
  programs      test clients and released versions of Ringmain, built on demand
  requirements  what a test needs from the machine
  results       the counts of passed, failed and skipped checks
  runner        selects tests by name and tier, and runs each in its own process
  scenario      the decorator that declares a scenario in tests/cluster

A script that is run directly puts the root of the repository on sys.path before it imports `tests.harness`."""
