#!/bin/bash
# librdkafka's own tests against a broker of one node. usage: librdkafka.sh ringmain|kafka CHECKOUT [OPTION|TEST]...
#   librdkafka.sh build/ringmain ~/librdkafka             all tests of the list below, in full
#   librdkafka.sh kafka ~/librdkafka -Q 0081 0113         two of them, quick, against Apache Kafka
#   librdkafka.sh build/ringmain ~/librdkafka -s noautocreate 0045 0107 0111
# The checkout is built and changed (three replicas become one). Results: CHECKOUT/results/<test>.log, one line each here.
set -u
cd "$(dirname "$0")/../.."
binary=$1 checkout=$(realpath "$2")
shift 2
. tests/support/broker.sh
. tests/support/kafka_node.sh
tests/support/kafka_jars.sh || exit 1 # some tests call Kafka's tools

# Left out: mock brokers alone (TEST_F_LOCAL), TLS and SASL (0097 0126 0135 0142), ACLs (0115 0119), several brokers (0101),
# share groups (0170 to 0190), known issues (0028 0047).
tests="0001 0002 0003 0005 0007 0008 0011 0012 0013 0014 0015 0016 0017 0018 0019 0020 0021 0022 0026 0029 0030 0031 0033
0034 0035 0036 0038 0039 0040 0041 0042 0044 0045 0048 0049 0050 0051 0052 0053 0054 0055 0056 0057 0059 0060 0061 0063
0064 0065 0067 0068 0069 0070 0073 0075 0076 0077 0081 0082 0083 0084 0085 0086 0088 0089 0090 0091 0093 0094 0098 0099
0102 0103 0109 0110 0112 0113 0114 0118 0122 0123 0125 0127 0129 0130 0132 0137 0139 0140"
options=() named=() settings=(num.partitions=4)
while [ $# -gt 0 ]; do
    case $1 in
    -s) options+=(-s "$2"); [ "$2" != noautocreate ] || settings+=(auto.create.topics.enable=false); shift ;;
    -*) options+=("$1") ;;
    *) named+=("$1") ;;
    esac
    shift
done
[ ${#named[@]} -eq 0 ] || tests=${named[*]}

(
    cd "$checkout" || exit 1
    [ -f Makefile.config ] || ./configure >/dev/null || exit 1
    grep -q RAPIDJSON Makefile.config || echo 'CXXFLAGS += -DWITH_RAPIDJSON=1' >>Makefile.config
    one='(replication_factor > 1 ? 1 : replication_factor)'
    perl -0pi -e 's/(rd_kafka_NewTopic_new\(topicname, partition_cnt,\s*)replication_factor,/$1'"$one"',/;
        s/(topicname, )replication_factor(, partition_cnt\);)/$1'"$one"'$2/' tests/test.c
    # Without an authorizer there are no ACLs; SCRAM users have no listener to log in at.
    perl -pi -e 's/^ +do_test_((Create|Describe|Delete)Acls|UserScramCredentials)\(.*\);\n//' tests/0081-admin.c
    # Told of version 3.9 (below), it expects that the settings of groups cannot be described.
    perl -pi -e 's/^ +do_test_DescribeConfigs_groups\(.*\);\n//' tests/0081-admin.c
    perl -pi -e 's/^ +do_test_consumer\(\w+, \w+, true\);\n//' tests/0109-auto_create_topics.cpp
    make -s -j"$(nproc)" libs && make -s -j"$(nproc)" -C tests build
) >"$checkout/build.log" 2>&1 || { tail -20 "$checkout/build.log"; exit 1; }

work=$(mktemp -d)
trap 'broker_stop; kafka_stop; rm -rf "$work"' EXIT
broker_pid= kafka_pid=
if [ "$binary" = kafka ]; then
    kafka_start "$work/kafka" "${settings[@]}" || exit 1
    address=$kafka_address
else
    broker_start "$binary" "$work/ringmain" "${settings[@]}" || exit 1
    address=$broker_address
fi

mkdir -p "$work/tools/bin" "$checkout/results"
for tool in kafka-topics:org.apache.kafka.tools.TopicCommand kafka-acls:org.apache.kafka.tools.AclCommand kafka-run-class:; do
    printf '#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -cp "%s/build/kafka/libs/*:$CLASSPATH" %s "$@"\n' "$PWD" "${tool#*:}" \
        >"$work/tools/bin/${tool%%:*}.sh"
    chmod +x "$work/tools/bin/${tool%%:*}.sh"
done
ln -s "$PWD/build/kafka/libs" "$work/tools/libs"
printf 'bootstrap.servers=%s\nbroker.address.family=v4\ntest.timeout.multiplier=2\n' "$address" >"$work/test.conf"
export KAFKA_PATH=$work/tools BROKERS=$address RDKAFKA_TEST_CONF=$work/test.conf
export LD_LIBRARY_PATH=../src:../src-cpp
cd "$checkout/tests" || exit 1
make -s -C java >/dev/null || exit 1 # 0098 produces with Kafka's client
passed=0 failed=0
for test in $tests; do
    began=$SECONDS version=4.1.0
    [ "$test" != 0081 ] || version=3.9.0 # from 4.0 on it sets a group's consumer.session.timeout.ms (KIP-848)
    if TESTS=$test TEST_KAFKA_VERSION=$version timeout -k 5 900 ./test-runner -p1 -L "${options[@]}" >"../results/$test.log" 2>&1; then
        passed=$((passed + 1)) said=passed
    else
        failed=$((failed + 1)) said=FAILED
    fi
    echo "$test $said $((SECONDS - began)) s"
done
echo "librdkafka: $passed passed, $failed failed"
[ $failed -eq 0 ]
