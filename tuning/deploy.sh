#!/bin/bash
# Installs the package on the hosts of node files that `ringmain secure` has written, and starts or restarts their
# services, one host after the other. A running node is restarted only when its cluster can do without it, and must be
# in sync again before the next. The package is a .deb or an .rpm. It needs SSH to a bash, tar, and sudo without a
# password; see docs/deploy.md.
set -euo pipefail

usage() {
    echo "usage: $0 PACKAGE NODE-FILE... [-- OPTION OF ringmain setup...]" >&2
    exit 2
}

# These functions run on the host. The value of a key in a properties file:
setting() { sed -nE "s/^${2//./\\.} *= *//p" "$1" | tail -n 1; }

# The address of the listener INTERNAL, if the node is secured and serves clients. Otherwise there is nothing to wait
# for: a new cluster forms only once all of its hosts are running.
internal_address() {
    [[ $(systemctl is-active ringmain) == active && $(systemctl show --value -p StatusText ringmain) == Listening* ]] ||
        return 0
    setting /etc/ringmain/ringmain.properties advertised.listeners | sed -nE 's|.*\bINTERNAL://([^,]*).*|\1|p'
}

node_id() {
    local directory
    for directory in $(setting /etc/ringmain/ringmain.properties log.dirs | tr , ' '); do
        [ ! -e "$directory/meta.properties" ] || setting "$directory/meta.properties" node.id
    done | sed -n 1p
}

# PROGRAM ADDRESS SUBCOMMAND...: logs in with the node's certificate, so no password leaves the operator's machine.
ask_cluster() {
    "$1" cluster "${@:3}" --max-wait 10m --bootstrap "$2" \
        --command-config <(cat /etc/ringmain/ringmain.properties && printf '\n\nsecurity.protocol=SSL\n')
}

# PACKAGE FOLDER: unpacks the program, and installs the libraries that it needs. A node that runs from an RPM has them.
unpack_program() {
    if [[ $1 == *.rpm ]]; then
        rpm2cpio "$1" | (cd "$2" && cpio --quiet --extract --make-directories ./usr/bin/ringmain)
    else
        dpkg-deb --extract "$1" "$2"
        apt-get -qq satisfy "$(dpkg-deb --field "$1" Depends)"
    fi
}

install_package() {
    if [[ $1 == *.rpm ]]; then
        dnf --quiet --assumeyes install "$1"
    else
        apt-get -qq install --allow-downgrades -o Dpkg::Options::=--force-confold "$1"
    fi
}

# Standard input is an archive of the two files, and the arguments are options of `ringmain setup`.
install_node() {
    set -euo pipefail
    folder=$(mktemp -d)
    trap 'rm -rf "$folder"' EXIT
    tar -x --no-same-owner -C "$folder"
    chmod 600 "$folder"/*.properties
    package=$(find "$folder" -name '*.deb' -o -name '*.rpm')
    chmod 644 "$package"
    chmod 711 "$folder" # apt reads the package as its own user
    export DEBIAN_FRONTEND=noninteractive
    [[ $package == *.rpm ]] || apt-get -qq update
    address=$(internal_address)
    if [ -n "$address" ]; then
        # The installation restarts the broker, and releases up to 0.6 cannot ask. So the package's program is unpacked,
        # to a place that is not mounted with noexec.
        unpacked=$(mktemp -d -p /var/lib)
        trap 'rm -rf "$folder" "$unpacked"' EXIT
        unpack_program "$package" "$unpacked"
        program=$unpacked/usr/bin/ringmain
        [[ $("$program" cluster --help) == *ok-to-stop* ]] || cp "$(command -v ringmain)" "$program"
        ask_cluster "$program" "$address" ok-to-stop "$(node_id)"
    fi
    install_package "$package"
    ringmain setup --node-file "$folder"/*.properties "$@"
    systemctl daemon-reload
    systemctl enable ringmain
    systemctl restart ringmain
    [ -z "$address" ] || ask_cluster "$program" "$address" wait --node "$(node_id)"
}

# The host of the listener CLIENT, without the brackets of an IPv6 address.
host_of() { sed -nE 's|^advertised\.listeners=CLIENT://\[?([^],]*)\]?:[0-9]+,.*|\1|p' "$1" | tail -n 1; }

[[ $# -ge 2 && $1 =~ \.(deb|rpm)$ ]] || usage
package=$(realpath -e "$1") files=()
shift
while [[ $# -gt 0 && $1 != -- ]]; do
    if [[ $1 != *.properties || -z $(host_of "$1") ]]; then
        echo "$1 is not a node file of \`ringmain secure\`. Name one package, and then the node files." >&2
        exit 2
    fi
    files+=("$(realpath "$1")")
    shift
done
[ ${#files[@]} -gt 0 ] || usage
functions=$(declare -f setting internal_address node_id ask_cluster unpack_program install_package install_node)
command=(sudo -n bash -c "$functions; install_node \"\$@\"" deploy "${@:2}")

for file in "${files[@]}"; do
    host=$(host_of "$file")
    echo "==== $host"
    tar -c -C "${package%/*}" "${package##*/}" -C "${file%/*}" "${file##*/}" | ssh -- "$host" "${command[*]@Q}"
done
