#!/bin/sh
# Installs Apache Kafka's jars (clients, Streams, broker, tools) with Maven, once. usage: kafka_jars.sh [VERSION]
# The version that kafka-pom.xml names goes into build/kafka/libs, and any other into build/kafka/VERSION.
set -eu
cd "$(dirname "$0")/../.."
pom=tests/support/kafka-pom.xml
default=$(sed -n 's|.*<kafka>\(.*\)</kafka>.*|\1|p' $pom)
version=${1:-$default}
case $version in
"$default") libs=build/kafka/libs ;;
[!0-9]* | */*) echo "'$version' is not a version of Apache Kafka" >&2 && exit 2 ;;
*) libs=build/kafka/$version ;;
esac
cmp -s $pom "$libs/.complete" && exit 0
mkdir -p build/kafka
exec 9>build/kafka/lock
flock 9
cmp -s $pom "$libs/.complete" && exit 0
rm -rf "$libs" # the jars of two versions must not share a class path
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
mvn -q -B -f $pom dependency:copy-dependencies -Dkafka="$version" -DoutputDirectory="$PWD/$libs"
cp $pom "$libs/.complete"
