#!/bin/bash
# Apache Kafka's own integration tests, from its test jars, against nodes that are processes: as many, and with the settings,
# as each test asks for.
# usage: kafka.sh BINARY|kafka|inside CLASS[#METHOD]...
#        kafka.sh fetch                                     only downloads the jars
#   kafka.sh build/ringmain org.apache.kafka.tools.LeaderElectionCommandTest
#   kafka.sh kafka org.apache.kafka.tools.LeaderElectionCommandTest#testTopicDoesNotExist     the same against Apache Kafka
#   kafka.sh inside ...                                     against Kafka's objects in the test's process, as its authors do
# A test that looks into a broker's objects fails with "looks into a node". What the nodes said stays in build/kafka-suites.
set -eu
cd "$(dirname "$0")/../.."
work=$PWD/build/kafka-suites libs=$PWD/build/kafka-suites/libs
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
if [ ! "$libs/.complete" -nt tests/suites/kafka/pom.xml ]; then
    rm -rf "$libs"
    mvn -q -B -f tests/suites/kafka/pom.xml dependency:copy-dependencies -DoutputDirectory="$libs"
    touch "$libs/.complete"
fi
[ "$1" != fetch ] || exit 0
out=${2%%#*}
out=$work/${out##*.}-$(basename "$1")
rm -rf "$out" && mkdir -p "$out/nodes"
javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC \
    -nowarn -Xlint:-unchecked -d "$out/harness" -cp "$libs/*" tests/suites/kafka/kafka/server/*.java

case $1 in
kafka) command="java -Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp $libs/* kafka.Kafka" ;;
inside) command=none && rm -r "$out/harness" ;;
*) command="$(realpath "$1") start" ;;
esac
shift
tests=()
for test; do
    tests+=(--select-class "${test%%#*}")
    [[ $test != *#* ]] || tests+=(--include-methodname "${test%%#*}#${test##*#}")
done

: >"$out/said"
cd "$out" # some tests name directories relative to theirs
setsid java -Xmx1g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dnode.command="$command" -Dnode.logs="$out/nodes" \
    -cp "$out/harness:$libs/*" org.junit.platform.console.ConsoleLauncher execute "${tests[@]}" \
    --details=testfeed --disable-banner --disable-ansi-colors --reports-dir "$out/reports" \
    --config junit.jupiter.extensions.autodetection.enabled=true \
    --config junit.jupiter.execution.timeout.testable.method.default=5m >"$out/said" 2>&1 &
group=$!
trap 'kill -KILL -- -$group 2>/dev/null || true' EXIT # with it whatever nodes are left
tail -f --pid $group "$out/said" | sed -unE '
    s/^.*JUnit Jupiter > (.*), MetadataVersion[^:]*( :: (SUCCESSFUL|FAILED|ABORTED))$/\1\2/p; t
    s/^.*JUnit Jupiter > (.* :: (SUCCESSFUL|FAILED|ABORTED))$/\1/p; t
    /^\t+(at |\.\.\.)/d; /^\t|^\[.*tests/p'
wait $group
