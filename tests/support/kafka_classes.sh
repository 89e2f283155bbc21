#!/bin/bash
# Installs Apache Kafka's jars and writes build/kafka/classes.jsa, once. That archive has the classes that a node and the tools load,
# already parsed and verified (class data sharing). The tests start hundreds of JVMs, and each start needs half the CPU time with it.
# A JVM ignores an archive that is missing or does not fit its class path.
set -eu
cd "$(dirname "$0")/../.."
tests/support/kafka_jars.sh
archive=build/kafka/classes.jsa
is_current() { [ $archive -nt build/kafka/libs/.complete ]; }
is_current && exit 0
exec 9>build/kafka/classes.lock
flock 9
is_current && exit 0

free_port() { python3 tests/harness/ports.py; }
. tests/support/kafka_node.sh
work=$(mktemp -d)
trap 'kill -9 "${kafka_pid:-}" 2>/dev/null || true; rm -rf "$work"' EXIT
java=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$PWD/build/kafka/libs/*")
tool() { "${java[@]}" "-XX:DumpLoadedClassList=$work/$1.classes" "org.apache.kafka.tools.$1" "${@:2}" &>"$work/tool.log"; }

rm -rf $archive build/kafka/formatted # The tool that formats a node shall run too.
JAVA_TOOL_OPTIONS="-XX:DumpLoadedClassList=$work/%p.classes" kafka_start "$work" offsets.topic.num.partitions=1 \
    group.initial.rebalance.delay.ms=0 9>&-
tool VerifiableProducer --bootstrap-server "$kafka_address" --topic classes --max-messages 1
tool VerifiableConsumer --bootstrap-server "$kafka_address" --topic classes --max-messages 1 --group-id classes
tool consumer.group.ConsumerGroupCommand --bootstrap-server "$kafka_address" --describe --group classes
kafka_stop || true
kafka_pid=
# Each list numbers its classes itself, and the dump needs no numbers for the class path.
sed 's/ id: [0-9]*$//' "$work"/*.classes | awk '!/ source: / && !seen[$0]++' >"$work/all"
"${java[@]}" -Xshare:dump "-XX:SharedClassListFile=$work/all" "-XX:SharedArchiveFile=$archive.new" >"$work/dump.log" 2>&1 ||
    { tail "$work/dump.log" >&2; exit 1; }
mv $archive.new $archive
