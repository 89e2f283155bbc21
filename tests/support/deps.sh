#!/bin/sh
# Installs what a build and its tests need on Debian, and the packages that are named (NAME or NAME/RELEASE).
# It needs root or sudo only if a package is missing. Without apt it installs nothing, and names what is missing.
# Either way it fails if a library is too old.
set -eu
cc=${CC:-cc}

# NAME VERSION HEADER CONDITION: prints the name if the header is there and the constant expression is not true with it.
too_old() {
    printf '#include <%s>\n_Static_assert(%s, "");\n' "$3" "$4" | $cc -D_GNU_SOURCE -DPCRE2_CODE_UNIT_WIDTH=8 -fsyntax-only -x c - 2>/dev/null ||
        ! echo "#include <$3>" | $cc -E -DPCRE2_CODE_UNIT_WIDTH=8 - >/dev/null 2>&1 || echo "  $1 $2 or newer"
}

# Each version is the first with a function or an option that the code uses. liburing has no macros for it before 2.4.
check_versions() {
    command -v "${cc%% *}" >/dev/null || return 0
    old=$(
        too_old glibc 2.34 features.h '__GLIBC_PREREQ(2, 34)' # has dlopen without -ldl
        too_old "Linux's headers" 5.11 sys/syscall.h SYS_epoll_pwait2
        too_old liburing 2.3 liburing.h 'sizeof &io_uring_submit_and_get_events'
        too_old jemalloc 5.0 jemalloc/jemalloc.h 'JEMALLOC_VERSION_MAJOR >= 5'
        too_old zstd 1.4 zstd.h 'ZSTD_VERSION_NUMBER >= 10400'
        too_old zlib 1.2.9 zlib.h 'ZLIB_VERNUM >= 0x1290'
        too_old OpenSSL 3.0 openssl/opensslv.h 'OPENSSL_VERSION_MAJOR >= 3'
        too_old PCRE2 10.34 pcre2.h PCRE2_MATCH_INVALID_UTF
        too_old xxHash 0.8 xxhash.h 'XXH_VERSION_NUMBER >= 800'
        too_old libcurl 7.77 curl/curlver.h 'LIBCURL_VERSION_NUM >= 0x074d00'
        too_old SQLite 3.38 sqlite3.h 'SQLITE_VERSION_NUMBER >= 3038000'
    )
    [ -n "$old" ] || return 0
    printf '%s\n' "Some libraries of this system are too old. The build needs:" "$old" \
        'Run `make dist` or `make rpm` on Debian 12, for example in a container, and install the result here (docs/install.md).' \
        "Or install newer versions below /usr/local." >&2
    return 1
}

if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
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
    status=0
    check_versions || status=1
    [ -n "$build" ] || exit $status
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
[ -n "$missing" ] || { check_versions; exit; }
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
check_versions
