#!/bin/bash
# Installs Ringmain below $DESTDIR$PREFIX, or removes it again; run by `make install` and `make uninstall`. Neither
# touches /etc or the data.
# usage: DESTDIR=... PREFIX=... UNITDIR=... install.sh install BINARY | uninstall
set -euo pipefail
action=$1
[ "$action" = uninstall ] || binary=$(realpath "$2")
cd "$(dirname "$0")/.."
shopt -s nullglob

# MODE TARGET: installs standard input, or removes the target.
put() {
    if [ "$action" = install ]; then install -D -m "$1" /dev/stdin "$DESTDIR$2"; else rm -f "$DESTDIR$2"; fi
}
# MODE TARGET COMMAND...: the same with the output of a command, which only runs for an installation.
generate() {
    if [ "$action" = install ]; then "${@:3}" | put "$1" "$2"; else put "$1" "$2"; fi
}
with_prefix() { sed "s|/usr/local/|$PREFIX/|g" "$1"; }

# One broker per NUMA node. Everything but these lines is the same as for a single broker. --membind would
# fail on a node without memory, and the broker prefers the memory of its CPUs' node by itself.
template_unit() {
    with_prefix tuning/ringmain.service | sed -E '
        1c# One broker per NUMA node: ringmain@0 runs on node 0 and reads /etc/ringmain/ringmain-0.properties.
        s|^(Description=.*)|\1, on NUMA node %i|
        s|/etc/ringmain/ringmain\.properties|/etc/ringmain/ringmain-%i.properties|
        s|^ExecStart=|&numactl --all --cpunodebind=%i |
        s|^(\w+Directory=ringmain)$|\1-%i|
        s|^(\w.*=/var/\w+/ringmain)$|\1-%i|'
}

share=$PREFIX/share/ringmain doc=$PREFIX/share/doc/ringmain
generate 755 "$PREFIX/bin/ringmain" cat "${binary-}"
generate 644 "$PREFIX/share/bash-completion/completions/ringmain" cat net/tools/cli/completion.bash
generate 644 "$PREFIX/share/man/man1/ringmain.1" tuning/manual.py commands "${binary-}"
generate 644 "$PREFIX/share/man/man5/ringmain.properties.5" tuning/manual.py keys "${binary-}"
generate 644 "$PREFIX/lib/sysusers.d/ringmain.conf" cat tuning/ringmain.sysusers
generate 644 "$UNITDIR/ringmain@.service" template_unit
for unit in tuning/*.service tuning/*.slice; do
    generate 644 "$UNITDIR/${unit##*/}" with_prefix "$unit"
done

for file in tuning/ringmain.{sysctl,limits,udev,sysusers,properties} tuning/container/seccomp.json; do
    generate 644 "$share/${file##*/}" with_prefix "$file"
done
generate 755 "$share/check" cat tuning/check
generate 755 "$share/deploy.sh" cat tuning/deploy.sh
for file in tuning/profiles/* tuning/monitoring/*; do
    [[ $file == *_test.* ]] || generate 644 "$share/${file#tuning/}" cat "$file"
done
# All pages, so that the links between them work, and the terms that must accompany the binary.
for file in README.md LICENSE NOTICE docs/*.* docs/decisions/*; do
    generate 644 "$doc/$file" cat "$file"
done

if [ "$action" = uninstall ]; then
    for directory in "$DESTDIR$share" "$DESTDIR$doc"; do
        [ ! -d "$directory" ] || find "$directory" -depth -type d -empty -delete
    done
fi
