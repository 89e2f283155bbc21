#!/bin/bash
# Builds ringmain_VERSION_ARCH.deb and its debug symbols from a binary; run by `make deb`. debhelper expects a folder
# named debian at the top of a source tree, so it runs in a temporary one.
# usage: [RINGMAIN_CROSS=ARCHITECTURE RINGMAIN_SYSROOT=FOLDER] build.sh BINARY VERSION OUTPUT-FOLDER
set -euo pipefail
RINGMAIN_BINARY=$(realpath "$1") RINGMAIN_SOURCE=$(realpath "$(dirname "$0")/../..")
export RINGMAIN_BINARY RINGMAIN_SOURCE
output=$3
read -r version revision commit_time < <("$RINGMAIN_SOURCE/tuning/version.sh" "$2")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir -p "$work/source" "$output"
cp -r "$RINGMAIN_SOURCE/tuning/debian" "$work/source/"
cat >"$work/source/debian/changelog" <<END
ringmain ($version) unstable; urgency=medium

  * Built from revision $revision.

 -- $(sed -n 's/^Maintainer: //p' "$work/source/debian/control")  $(date -u -R -d "@$commit_time")
END
rules=(debian/rules binary)
[ -z "${RINGMAIN_CROSS:-}" ] || rules=(dpkg-architecture --host-arch "$RINGMAIN_CROSS" --command "${rules[@]}")
if ! (cd "$work/source" && MAKEFLAGS='' SOURCE_DATE_EPOCH=$commit_time "${rules[@]}") >"$work/log" 2>&1; then
    cat "$work/log" >&2
    exit 1
fi
for package in "$work"/*deb; do
    mv "$package" "$output/"
    echo "  DEB  $output/${package##*/}"
done
