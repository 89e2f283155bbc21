"""Code that the Python tests share.

  broker          a single Ringmain node
  nodes           Ringmain and Apache Kafka nodes as processes, and clusters of them
  starts          nodes that start with --cluster or --join, and what they log
  ports           ports that parallel tests do not share
  network         a network namespace for each node, with links that can be cut
  secure          TLS, SASL and an authorizer for the nodes and the clients of a cluster
  minio           an S3 server, and a proxy that injects faults
  frames          request frames and record batches as bytes
  wire            any Kafka message as a dictionary, encoded with the schemas in Apache Kafka's jar
  topics, load    producing, consuming and comparing replicas; an idempotent load that verifies its records
  counted_load    a producer with any settings, whose lost and duplicated records are counted
  floods          a client that floods a cluster, beside well-behaved ones
  transactions    a transactional client that verifies exactly-once delivery
  numbered_topic  one partition of consecutive numbers
  groups          group members that are single requests
  consumers       real clients in one consumer group
  offset_readers  nine client libraries that read from given offsets
  covered_log     logs with empty batches, as a mirror writes them
  tiered          offsets, fetches and replicas of tiered topics
  bucket          `ringmain tier` and the objects that it checks and restores
  migration       switching a node between Apache Kafka and Ringmain
  mirror          a second cluster, and `ringmain mirror` between the two
  balancer        the balancer's status, moves and throttles
  drives          log directories on small file systems
  monitoring      the metrics port
  registry        the schema registry over HTTP, and its published clients
  tls             a broker with TLS listeners
  gateway, sql    `ringmain rest` and `ringmain sql`
  checks          require, wait_until, must and comparisons
  manual          the code blocks of the docs
  stalls          stalls of the machine, after which a timed scenario is repeated
  programs        test clients and released versions of Ringmain, built on demand
  cache           downloads and builds that all clones share
  requirements    what a test needs from the machine
  results         the counts of passed, failed and skipped checks
  runner          selects tests by name and tier, and runs each in its own process
  scheduler       decides which tests run at the same time
  costs           the measured time of each test
  scenario        the decorator that declares a scenario in tests/cluster

A script that is run directly puts the root of the repository on sys.path before it imports `tests.harness`."""

import os

os.environ["RINGMAIN_PROFILE"] = "none"  # a developer's selected profile would redirect commands; tests/support/totals.sh does the same
