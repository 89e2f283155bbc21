#!/bin/bash
# Builds ringmain-VERSION-linux-CPU.tar.gz or ringmain-VERSION-1.CPU.rpm from a binary; run by `make dist` and `make rpm`.
# usage: build.sh tarball|rpm BINARY RELEASE CPU OUTPUT-FOLDER
set -euo pipefail
umask 022
kind=$1 binary=$(realpath "$2") cpu=$4 output=$5 source=$(realpath "$(dirname "$0")/../..")
read -r version _ commit_time < <("$source/tuning/version.sh" "$3")
export SOURCE_DATE_EPOCH=$commit_time
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Its only folder has the layout of /usr/local.
tarball() {
    local name=ringmain-$version-linux-$cpu
    DESTDIR=$work PREFIX=/usr/local UNITDIR=/usr/local/lib/systemd/system "$source/tuning/install.sh" install "$binary"
    mv "$work/usr/local" "$work/$name"
    tar -czf "$work/out/$name.tar.gz" -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$commit_time" "$name"
}

rpm_package() {
    sed 's/%/%%/g' "$source/tuning/scriptlets.sh" >"$work/scriptlets" # rpmbuild expands macros in an included file
    cp "$source/tuning/ringmain.sysusers" "$work"
    rpmbuild -bb --target "$cpu-linux" --define "_topdir $work" --define "_tmppath $work" --define "_dbpath $work/db" \
        --define "_rpmdir $work/out" --define '_build_name_fmt %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' \
        --define "ringmain_version $version" --define "ringmain_source $source" --define "ringmain_binary $binary" \
        "$source/tuning/dist/ringmain.spec" >"$work/log" 2>&1 || { cat "$work/log" >&2; exit 1; }
}

mkdir -p "$work/out" "$output"
if [ "$kind" = rpm ]; then rpm_package; else tarball; fi
for file in "$work"/out/*; do
    mv "$file" "$output/"
    echo "  DIST $output/${file##*/}"
done
