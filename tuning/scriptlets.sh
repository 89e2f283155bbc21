# shellcheck shell=sh
# The functions that the scripts of the Debian package and of the RPM share. Each script gets a copy of this file.
root=${DPKG_ROOT:-}

systemd_is_running() { [ -z "$root" ] && [ -d /run/systemd/system ]; }

# OPTION-OR-UNIT...: the brokers and mirrors that systemd has loaded.
list_services() {
    systemctl list-units --plain --no-legend "$@" ringmain.service 'ringmain@*.service' 'ringmain-mirror@*.service' | cut -d' ' -f1
}

# SYSTEMCTL: one at a time, since the brokers of one machine may hold the replicas of one partition. The tuner is not
# restarted, because it would undo its settings meanwhile.
restart_services() {
    systemd_is_running || return 0
    systemctl --system daemon-reload || true
    for unit in $(list_services --state=active,activating); do
        "$1" restart "$unit" || true
    done
}

# SYSTEMCTL: stopping the tuner restores the kernel's settings, which needs the binary.
stop_services() {
    systemd_is_running || return 0
    for unit in $(list_services ringmain-tune.service); do
        "$1" stop "$unit" || true
    done
}

has_statoverride() { command -v dpkg-statoverride >/dev/null && dpkg-statoverride --list "$1" >/dev/null; }

# KEY DIRECTORY...: the last value of the key in the drop-ins of these directories.
drop_in_value() {
    key=$1
    shift
    for directory; do
        cat "$root/etc/systemd/system/$directory"/*.conf 2>/dev/null || true
    done | sed -n "s/^[[:space:]]*${key}[[:space:]]*=[[:space:]]*\([^[:space:]]*\).*/=\1/p" | tail -n 1
}

# FILE DIRECTORY...: lets only root and the group of the service with these drop-ins read a configuration, which may
# have keys and passwords. Permissions that the administrator has restricted or registered with dpkg stay.
restrict() {
    file=$1
    shift
    if [ ! -f "$root$file" ] || has_statoverride "$file"; then
        return 0
    fi
    [ -n "$(find -L "$root$file" -perm -o=r -o -user root -group root -perm 640)" ] || return 0
    user=$(drop_in_value User "$@") group=$(drop_in_value Group "$@")
    user=${user#=}
    case $group in
    "") group=ringmain ;;
    =) group=$(id -g "${user:-ringmain}") || return 0 ;;
    *) group=${group#=} ;;
    esac
    if ! chown "root:$group" "$root$file" || ! chmod 640 "$root$file"; then
        echo "The permissions of $file could not be restricted." >&2
    fi
}

restrict_configurations() {
    for suffix in "" .bak .dpkg-old; do
        restrict "/etc/ringmain/ringmain.properties$suffix" ringmain.service.d
    done
    for path in "$root"/etc/ringmain/ringmain-[0-9]*.properties; do
        name=${path##*/ringmain-}
        restrict "${path#"$root"}" ringmain@.service.d "ringmain@${name%.properties}.service.d"
    done
    mirrors=/etc/ringmain/mirrors
    if [ -d "$root$mirrors" ] && ! has_statoverride $mirrors; then
        find "$root$mirrors" -maxdepth 0 -group root -exec chgrp ringmain {} ';'
    fi
}

print_first_steps() {
    if [ -e "$root/var/lib/ringmain/meta.properties" ]; then
        echo "/var/lib/ringmain has a broker's data. Restore its configuration before you start Ringmain: the default"
        echo "one has no authentication, and deletes records after seven days."
    fi
    echo "To start Ringmain, run: ringmain setup && systemctl enable --now ringmain"
}
