#!/bin/sh
# Installs what a build and its tests need on Debian, and the packages that are named (NAME or NAME/RELEASE).
# It needs root or sudo only if a package is missing. Without apt it installs nothing, and names what is missing.
set -eu
if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
    cc=${CC:-cc}
    programs() { for p; do command -v "$p" >/dev/null || printf ' %s' "$p"; done; }
    command -v "${cc%% *}" >/dev/null || echo "The libraries cannot be checked without a C compiler." >&2
    libraries() { # NAME:HEADER...
        command -v "${cc%% *}" >/dev/null || return 0
        for p; do
            echo "#include <${p#*:}>" | $cc -E -DPCRE2_CODE_UNIT_WIDTH=8 - >/dev/null 2>&1 || printf ' %s (%s)' "${p%:*}" "${p#*:}"
        done
    }
    build=$(programs "${cc%% *}" ar make bash find; libraries glibc:execinfo.h linux-headers:linux/tls.h liburing:liburing.h \
        jemalloc:jemalloc/jemalloc.h lz4:lz4frame.h zstd:zstd.h snappy:snappy-c.h zlib:zlib.h openssl-3:openssl/core_names.h expat:expat.h \
        pcre2:pcre2.h xxhash:xxhash.h libcurl:curl/curl.h krb5:gssapi/gssapi_ext.h sqlite:sqlite3.h libedit:histedit.h libyaml:yaml.h)
    tests=$(programs pkg-config kcat openssl python3; libraries cmocka:cmocka.h librdkafka:librdkafka/rdkafka.h)
    [ $# -eq 0 ] || echo "These Debian packages cannot be checked without apt: $*" >&2
    [ -z "$tests" ] || echo "Only the tests need these, which are missing:$tests" >&2
    [ -n "$build" ] || exit 0
    echo "There is no apt. Install these with your package manager, the libraries with their development files:$build" >&2
    exit 1
fi
packages="gcc make pkg-config libc6-dev liburing-dev libjemalloc-dev liblz4-dev libzstd-dev libsnappy-dev zlib1g-dev libssl-dev
libexpat1-dev libpcre2-dev libxxhash-dev libcurl4-openssl-dev libkrb5-dev libsqlite3-dev libedit-dev libyaml-dev libnuma1 libcmocka-dev librdkafka-dev kcat openssl python3 $*"
sudo=""
[ "$(id -u)" -eq 0 ] || sudo=sudo
missing=""
for p in $packages; do
    # A package that is installed for several architectures has several lines.
    dpkg-query -W -f '${db:Status-Status}\n' "${p%/*}" 2>/dev/null | grep -qx installed || missing="$missing $p"
done
[ -z "$missing" ] && exit 0
if [ -n "$sudo" ] && ! command -v sudo >/dev/null; then
    echo "These packages are missing, and there is no sudo to install them with; as root, say:" >&2
    echo "  apt-get update && apt-get install -y$missing" >&2
    exit 1
fi
echo "Installing$missing"
log=$(mktemp)
# shellcheck disable=SC2086
{ $sudo apt-get update -q && $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends $missing; } >"$log" 2>&1 ||
    { tail -20 "$log" >&2; echo "The packages could not be installed, see $log" >&2; exit 1; }
rm -f "$log"
