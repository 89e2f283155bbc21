#!/bin/bash
# Installs the package on the hosts of node files that `ringmain secure` has written, and starts or restarts their
# services, one host after the other. It needs SSH to a bash, and sudo without a password; see docs/deploy.md.
set -euo pipefail

usage() {
    echo "usage: $0 PACKAGE NODE-FILE... [-- OPTION OF ringmain setup...]" >&2
    exit 2
}

# Runs on the host. Standard input is an archive of the two files, and the arguments are options of `ringmain setup`.
install_node() {
    set -euo pipefail
    folder=$(mktemp -d)
    trap 'rm -rf "$folder"' EXIT
    tar -x --no-same-owner -C "$folder"
    chmod 600 "$folder"/*.properties
    chmod 644 "$folder"/*.deb
    chmod 711 "$folder" # apt reads the package as its own user
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq install -o Dpkg::Options::=--force-confold "$folder"/*.deb
    ringmain setup --node-file "$folder"/*.properties "$@"
    systemctl daemon-reload
    systemctl enable ringmain
    systemctl restart ringmain
}

# The host of the listener CLIENT, without the brackets of an IPv6 address.
host_of() { sed -nE 's|^advertised\.listeners=CLIENT://\[?([^],]*)\]?:[0-9]+,.*|\1|p' "$1" | tail -n 1; }

[[ $# -ge 2 && $1 == *.deb ]] || usage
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
command=(sudo -n bash -c "$(declare -f install_node); install_node \"\$@\"" deploy "${@:2}")

for file in "${files[@]}"; do
    host=$(host_of "$file")
    echo "==== $host"
    tar -c -C "${package%/*}" "${package##*/}" -C "${file%/*}" "${file##*/}" | ssh -- "$host" "${command[*]@Q}"
done
