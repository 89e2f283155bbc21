#!/bin/bash
# Builds the client programs whose toolchain is on this machine into build/interop/ (kept between runs), all at once.
# Prints one line a client: "ready NAME"; "SKIP NAME: reason" if its toolchain or library is not available;
# "FAILED NAME: reason" if the client itself does not compile. RINGMAIN_ONLY_C_CLIENTS=1 leaves out all but librdkafka and kcat.
set -u
cd "$(dirname "$0")/../.."
here=$PWD/tests/interop/clients out=$PWD/build/interop old=$PWD/build/interop/old
# Libraries are installed once, so those of other versions are removed.
versions=$(cat tests/interop/setup.sh "$here"/{js,old}/package.json "$here/old/pom.xml" | cksum)
[ ! -e "$out/versions" ] || [ "$(cat "$out/versions")" = "$versions" ] || rm -rf "$out"
mkdir -p "$old"
[ -e "$out/versions" ] || { echo "$versions" >"$out/versions.$$" && mv "$out/versions.$$" "$out/versions"; }

newer() { # RESULT SOURCE...: the result is there and newer than its sources
    local result=$1 source
    shift
    for source in "$@"; do [ "$result" -nt "$source" ] || return 1; done
}
is_at_least() { printf '%s\n' "$2" "$1" | sort -C -V; } # VERSION LEAST

fetch_c() { gcc -E - <<<'#include <librdkafka/rdkafka.h>' >/dev/null; }
build_c() {
    newer "$out/c" "$here/c/client.c" || gcc -O2 -o "$out/c" "$here/c/client.c" -lrdkafka -lcrypto || return 1
    newer "$out/c_transact" "$here/c/transact.c" || gcc -O2 -o "$out/c_transact" "$here/c/transact.c" -lrdkafka
}
fetch_kcat() { :; }
build_kcat() { :; }
fetch_python() {
    [ -x "$out/venv/bin/python" ] && "$out/venv/bin/python" -c 'import kafka, lz4, snappy, zstandard, prometheus_client; assert kafka.__version__ == "3.0.13"' && return
    python3 -m venv "$out/venv" || { pip install virtualenv && python3 -m virtualenv "$out/venv"; } || return 1
    "$out/venv/bin/pip" install -q --disable-pip-version-check kafka-python==3.0.13 lz4 python-snappy zstandard crc32c prometheus_client
}
build_python() { "$out/venv/bin/python" -c 'import ast, sys; ast.parse(open(sys.argv[1]).read())' "$here/python/client.py"; }
fetch_go() (
    cd "$here/go" && go mod download && is_at_least "$(go env GOVERSION)" "go$(sed -n 's/^go //p' go.mod)"
)
build_go() { newer "$out/go" "$here"/go/* || (cd "$here/go" && go build -o "$out/go" .); }
fetch_js() {
    mkdir -p "$out/js" && cp "$here"/js/* "$out/js/" || return 1
    [ -d "$out/js/node_modules/kafkajs" ] || (cd "$out/js" && npm install --silent --no-audit --no-fund)
}
build_js() { node --check "$out/js/client.js"; }
fetch_java() { is_at_least "$(javac -version 2>&1 | sed -n 's/^javac //p')" 25 && tests/support/kafka_jars.sh; }
build_java() {
    newer "$out/java.jar" "$here"/java/*.java build/kafka/libs/.complete && return
    local classes=$out/java
    rm -rf "$classes" "$out/java.jsa"
    mkdir -p "$classes" && javac -J-XX:TieredStopAtLevel=1 -cp "build/kafka/libs/*" -d "$classes" "$here"/java/*.java &&
        jar cf "$out/java.jar" -C "$classes" . || return 1
    java -XX:ArchiveClassesAtExit="$out/java.jsa" -XX:+UseSerialGC -cp "$out/java.jar:$PWD/build/kafka/libs/*" Client load
    return 0 # without the archive it is slower only
}

# The releases of old_clients.py. README.md lists them.
fetch_old_go() (
    cd "$here/old/go" && go mod download && go mod download -modfile=2023.mod && is_at_least "$(go env GOVERSION)" go1.22
)
build_old_go() (
    cd "$here/old/go" || exit
    newer "$old/go-2020" ./* || nice go build -o "$old/go-2020" . || exit
    # Optimization triples the time. The build above keeps it, to share its packages with the go vet of make lint.
    newer "$old/go-2023" ./* || nice go build -modfile=2023.mod -gcflags='github.com/...=-N -l' -o "$old/go-2023" .
)
fetch_old_python() {
    local pip=("$old/venv/bin/pip" install -q --disable-pip-version-check)
    [ -d "$old/python-2023/kafka" ] && return
    /usr/bin/python3 -m venv "$old/venv" || return 1 # These releases cannot be imported from Python 3.12 on.
    "${pip[@]}" lz4 python-snappy zstandard && "${pip[@]}" --target "$old/python-2020" kafka-python==1.4.7 &&
        "${pip[@]}" --target "$old/python-2023" kafka-python==2.0.2
}
build_old_python() { python3 -c 'import ast, sys; ast.parse(open(sys.argv[1]).read())' "$here/old/client.py"; }
fetch_old_js() {
    cp "$here"/old/{client.js,package.json} "$old/" || return 1
    [ -d "$old/node_modules/kafkajs-2023" ] || (cd "$old" && nice npm install --silent --no-audit --no-fund)
}
build_old_js() { node --check "$old/client.js"; }
fetch_old_java() {
    local release folder
    for release in 2020:2.5.1 2023:3.5.1; do
        folder=$old/java-${release%:*}
        [ -e "$folder/.complete" ] && continue
        MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" nice mvn -q -B -f "$here/old/pom.xml" \
            dependency:copy-dependencies -Dkafka="${release#*:}" -DoutputDirectory="$folder" || return 1
        touch "$folder/.complete"
    done
}
build_old_java() {
    newer "$old/classes/Old.class" "$here/old/Old.java" ||
        nice javac -J-XX:TieredStopAtLevel=1 -cp "$old/java-2020/*" -d "$old/classes" "$here/old/Old.java"
}

need() { # NAME TOOL...
    local name=$1 log=$out/setup-$1.log tool
    shift
    for tool in "$@"; do
        command -v "$tool" >/dev/null || { echo "SKIP $name: $tool is not installed"; return; }
    done
    if ! "fetch_$name" >"$log" 2>&1; then
        echo "SKIP $name: its library is not available or its toolchain is too old, see $log"
    elif "build_$name" >>"$log" 2>&1; then
        echo "ready $name"
    else
        echo "FAILED $name: the client does not compile, see $log"
    fi
}
need kcat kcat &
need c gcc &
if [ -z "${RINGMAIN_ONLY_C_CLIENTS:-}" ]; then
    need python python3 &
    need go go &
    need js node npm &
    { need java java javac mvn && need old_java java javac mvn; } & # two runs of Maven must not share its repository
    need old_python python3 &
    need old_go go &
    need old_js node npm &
fi
wait
