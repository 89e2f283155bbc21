#!/bin/bash
# Fails if a program needs a library or a symbol version that one of the distributions of `make dist` lacks.
# docs/decisions/distributions.md has their versions.
# usage: check.sh BINARY
set -euo pipefail
export LC_ALL=C
binary=$1 problems=()
libraries=" ld-linux-x86-64.so.2 ld-linux-aarch64.so.1 libc.so.6 libm.so.6 libgcc_s.so.1 libstdc++.so.6 libssl.so.3"
libraries+=" libcrypto.so.3 libz.so.1 liblz4.so.1 libexpat.so.1 libpcre2-8.so.0 "
# Those of RHEL 9.0, which has GCC 11.
declare -A newest=([GLIBC]=2.34 [GCC]=7.0.0 [GLIBCXX]=3.4.29 [CXXABI]=1.3.13 [OPENSSL]=3.0.0 [ZLIB]=1.2.9)

headers=$(readelf --wide --dynamic --version-info --dyn-syms "$binary")
while read -r library; do
    [[ $libraries == *" $library "* ]] || problems+=("the library $library")
done < <(sed -n 's/.*(NEEDED).*\[\(.*\)\]$/\1/p' <<<"$headers")
while read -r path; do
    problems+=("libraries in $path")
done < <(sed -nE 's/.*\((RPATH|RUNPATH)\).*\[(.*)\]$/\2/p' <<<"$headers")
while read -r version; do
    limit=${newest[${version%_*}]:-}
    [ -n "$limit" ] && printf '%s\n' "${version##*_}" "$limit" | sort --check=quiet --version-sort && continue
    symbols=$(sed -n "s/.* UND \([^ ]*\)@$version .*/\1/p" <<<"$headers" | paste -sd ' ')
    problems+=("$version${symbols:+, for $symbols}")
done < <(sed -nE 's/.* Name: ([^ ]+) +Flags: .*/\1/p' <<<"$headers" | sort -u)

[ ${#problems[@]} -gt 0 ] || exit 0
{
    echo "$binary would not run on every distribution of \`make dist\`. It needs:"
    printf '  %s\n' "${problems[@]}"
    echo "Build it on Debian 12, for example in a container. A newer system adds such needs by itself."
} >&2
exit 1
