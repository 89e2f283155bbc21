#!/bin/bash
# The same requests to Apache Kafka and to Ringmain, answers compared. usage: run.sh BINARY [SEED]
set -u
cd "$(dirname "$0")/../.."
binary=$(realpath "$1") seed=${2:-1}
. tests/support/totals.sh
require conformance java mvn go
. tests/support/broker.sh
. tests/support/kafka_node.sh
tests/support/kafka_jars.sh || exit 1
mkdir -p build/conformance
(cd tests/conformance && flock . go build -buildvcs=false -o ../../build/conformance/conformance .) || exit 1
work=$(mktemp -d)
trap 'broker_stop; kafka_stop; rm -rf "$work" "$logs"' EXIT
broker_pid= kafka_pid=
# Old times stay: Kafka looks for what retention takes half a minute after its start, which slow machines live to see.
settings=(log.retention.ms=-1 auto.create.topics.enable=false num.partitions=2 offsets.topic.num.partitions=5 group.initial.rebalance.delay.ms=100)
# As Kafka does; other than that the setting changes nothing.
ours=(ringmain.produce.validation=records)
kafka_start "$work/kafka" "${settings[@]}" || exit 1
broker_start "$binary" "$work/ringmain" node.id=1 "${settings[@]}" "${ours[@]}" || exit 1
if [ -z "${CONFORMANCE_CONTROLLERS:-}" ]; then
    run brokers 300 build/conformance/conformance "$kafka_address" "$broker_address" tests/conformance/differences.md "$seed"
fi
# The controllers' listener, asked by scripted brokers. CONFORMANCE_CONTROLLERS=1: only this.
broker_stop
port=$(free_port) controller=$(free_port)
broker_launch "$binary" "$work/controller" "$port" node.id=1 "${settings[@]}" controller.listener.names=CONTROLLER \
    "listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller" || exit 1
run controllers 100 build/conformance/conformance controllers "$kafka_controller" "127.0.0.1:$controller" tests/conformance/differences.md
finish conformance
