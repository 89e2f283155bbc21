#!/bin/bash
# Unpacks Debian 12's packages of any architecture, with their dependencies, into a folder: the sysroot of a cross build,
# or the root file system of an emulated machine. It uses this machine's mirror with an apt state of its own, needs no
# root and runs no maintainer script. A folder that already has these packages is left as it is.
# usage: sysroot.sh ARCHITECTURE FOLDER PACKAGE[/RELEASE-backports]...; all packages are then of that release
set -euo pipefail
architecture=$1 root=$(realpath -m "$2")
shift 2
[ "$(cat "$root/.packages" 2>/dev/null)" != "$architecture $*" ] || exit 0
if [ -e "$root" ] && [ ! -e "$root/.packages" ]; then
    echo "$root exists and is not a folder that this script has made" >&2
    exit 1
fi
mirror=$("$(dirname "$0")/../../tests/support/debian_mirror.sh")
mkdir -p "$(dirname "$root")"
work=$(mktemp -d "$root.XXXXXX")
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{lists/partial,archives/partial,empty,root/usr/{bin,sbin,lib,lib64},root/DEBIAN,control}
touch "$work/status"
suites=(bookworm)
[[ ! $* =~ /([a-z]+)-backports ]] || suites=("${BASH_REMATCH[1]}"{,-backports})
for suite in "${suites[@]}"; do echo "deb $mirror $suite main"; done >"$work/sources.list"

private_apt() {
    apt-get -q -y -o APT::Architecture="$architecture" -o APT::Architectures="$architecture" -o Dir::State="$work" \
        -o Dir::State::status="$work/status" -o Dir::Cache="$work" -o Dir::Etc::SourceList="$work/sources.list" \
        -o Dir::Etc::SourceParts="$work/empty" -o Acquire::Languages=none -o APT::Sandbox::User="$(id -un)" \
        -c "$work/apt.conf" "$@" >"$work/log" 2>&1 || { tail -20 "$work/log" >&2; exit 1; }
}
# The hooks of this machine's apt would update this machine's caches.
printf '#clear APT::Update::%s;\n' Pre-Invoke Post-Invoke Post-Invoke-Success >"$work/apt.conf"
echo "  GET  $architecture packages for ${root#"$PWD"/}"
private_apt update --error-on=any
private_apt install --download-only --no-install-recommends "$@"

for folder in bin sbin lib lib64; do ln -s "usr/$folder" "$work/root/$folder"; done
for package in "$work"/archives/*.deb; do
    dpkg-deb --fsys-tarfile "$package" |
        tar -x -C "$work/root" --keep-directory-symlink --no-same-owner --exclude=./usr/share/{doc,man,info,locale}
    dpkg-deb --control "$package" "$work/control/${package##*/}"
done
for file in symbols shlibs; do # from these dpkg-shlibdeps learns which package and version provide a library
    find "$work/control" -name $file -exec cat {} + >"$work/root/DEBIAN/$file"
done
# An absolute link would lead to this machine's own files.
find "$work/root" -type l -lname '/*' -printf '%p %l\n' | while read -r link target; do
    ln -sfnr "$work/root$target" "$link"
done
echo "$architecture $*" >"$work/root/.packages"
rm -rf "$root"
mv "$work/root" "$root"
