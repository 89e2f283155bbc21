# A three-node cluster. In this folder, run: docker compose up -d
# Clients on this machine connect to localhost:19092, and other containers of this file to kafka1:9092.
# The web console is at http://localhost:9404/.

x-node: &node
  build:
    context: ../..
    dockerfile: tuning/container/Dockerfile
  security_opt:
    # With this profile the brokers use io_uring instead of epoll. Podman 4.3 does not accept it from docker-compose.
    # - seccomp=seccomp.json
    - no-new-privileges:true
  # Use this limit together with the profile.
  # ulimits: {memlock: -1}
  cap_drop: [ALL]
  restart: unless-stopped
  # A shutdown waits until a silent other node is fenced, which can take longer than Docker's 10 s.
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, ringmain, cluster, describe]
    interval: 5s
    # The command also fails while another node is silent and not fenced yet.
    retries: 6

x-environment: &environment
  # `ringmain format random-uuid` prints a new id.
  CLUSTER_ID: HHqg5l4oTJe_xaRZKSU00g
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
  # Otherwise two nodes with new volumes start an empty cluster while the third is down.
  KAFKA_RINGMAIN_QUORUM_WAIT_FOR_ALL_VOTERS: "true"
  KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_DEFAULT_REPLICATION_FACTOR: "3"
  KAFKA_MIN_INSYNC_REPLICAS: "2"
  # The three nodes share this machine's cores.
  KAFKA_RINGMAIN_SHARDS: "2"
  KAFKA_RINGMAIN_PIN_THREADS: "false"

services:
  kafka1:
    <<: *node
    hostname: kafka1
    ports: ["127.0.0.1:19092:9094", "127.0.0.1:9404:9404"]
    volumes: ["kafka1:/var/lib/kafka/data"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: "1"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka1:9092,HOST://localhost:19092
      # Whoever reaches port 9404 can read and write records. Remove these two before you publish it to other machines.
      KAFKA_RINGMAIN_METRICS_CONSOLE_LOCAL: "true"
      KAFKA_RINGMAIN_METRICS_CONSOLE_ACTIONS: "true"

  kafka2:
    <<: *node
    hostname: kafka2
    ports: ["127.0.0.1:29092:9094"]
    volumes: ["kafka2:/var/lib/kafka/data"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: "2"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka2:9092,HOST://localhost:29092

  kafka3:
    <<: *node
    hostname: kafka3
    ports: ["127.0.0.1:39092:9094"]
    volumes: ["kafka3:/var/lib/kafka/data"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: "3"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka3:9092,HOST://localhost:39092

volumes:
  kafka1:
  kafka2:
  kafka3:
