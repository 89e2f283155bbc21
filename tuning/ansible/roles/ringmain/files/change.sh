# shellcheck shell=bash
# The steps of node.sh that change the node, and take a change back if the node does not work with it.

TUNER_DROP_IN=/etc/systemd/system/ringmain-tune.service.d/ansible.conf
# How long the answers must stay refusals, and how long a damaged node waits for the cluster's consent.
PATIENCE_SECONDS=10

fail_with_journal() { fail "$1"$'\n'"$(journalctl --unit ringmain --lines 20 --output cat)"; }

# ---- writing the settings --------------------------------------------------------------------------------------------

# FILE TARGET: only root and the service can read it.
put() {
    install -D -m 640 -g "$(id -g "$(unit User)")" "$1" "$2.new"
    sync "$2.new"
    mv "$2.new" "$2"
}

put_files() {
    local name
    changed_files | while read -r name; do put "files/$name" "$FILES/$name"; done
}

# A tuner that the role has not enabled is left alone.
tune() {
    ! is_tuned || return 0
    if [ -n "$ROLE_TUNE_PROFILE" ]; then
        echo unfinished >tuned
        printf '[Service]\nEnvironment="TUNE_OPTIONS=--profile %s"\n' "$ROLE_TUNE_PROFILE" |
            install -D -m 644 /dev/stdin $TUNER_DROP_IN
        systemctl daemon-reload
        systemctl enable --quiet ringmain-tune
        systemctl restart ringmain-tune
    else
        systemctl disable --quiet --now ringmain-tune
        rm -f $TUNER_DROP_IN
        systemctl daemon-reload
    fi
    wanted_tuning >tuned
}

# FILE: `ringmain setup` sees the present log directories, and refuses to leave data behind.
log_dirs_option() {
    local directories
    directories=$(setting "$1" log.dirs)
    [[ -z $directories || $directories == "$(setting $CONFIG log.dirs)" ]] || printf '%s\n' --log-dirs "$directories"
}

# The second `ringmain setup` lets the service write to the directories of the whole new configuration. The command has
# no option --join, but reads other drop-ins.
configure() {
    local options
    mapfile -t options < <(log_dirs_option ringmain.properties)
    if [[ $ROLE_START_OPTIONS == --join* ]]; then
        printf '[Service]\nEnvironment="RINGMAIN_OPTIONS=%s"\n' "$ROLE_START_OPTIONS" |
            install -D -m 644 /dev/stdin "$DROP_INS/ansible.conf"
    elif [ "$(start_options)" != "$ROLE_START_OPTIONS" ]; then
        options+=(--cluster "${ROLE_START_OPTIONS#* }")
    fi
    [ ${#options[@]} -eq 0 ] || "$STAGED_BINARY" setup "${options[@]}" >/dev/null
    put_files
    put $CONFIG $CONFIG.previous
    put ringmain.properties $CONFIG
    cp ringmain.properties written.properties
    "$STAGED_BINARY" setup >/dev/null
    mv $CONFIG.previous $CONFIG.bak
    systemctl daemon-reload
    systemctl enable --quiet ringmain
    tune
}

install_package() { package is_installed || package install; }

# The copy of an unfinished change stays, because the node worked with that one.
save_settings() {
    [ ! -e previous ] || return 0
    rm -rf previous.new
    mkdir -p previous.new/{files,drop-ins}
    cp -aL $CONFIG previous.new/ringmain.properties
    [ ! -e written.properties ] || cp written.properties previous.new
    [ ! -e $FILES ] || cp -a $FILES/. previous.new/files
    [ ! -e $DROP_INS ] || cp -a $DROP_INS/. previous.new/drop-ins
    unit InvocationID >previous.new/invocation
    sync --file-system previous.new
    mv previous.new previous
}

has_saved_settings() {
    local file
    cmp -s previous/ringmain.properties $CONFIG || return
    for file in previous/files/*; do cmp -s "$file" "$FILES/${file##*/}" || return; done
}

# A directory that the change has added may have replicas by now.
keep_log_dirs() {
    echo "log.dirs stays $(setting $CONFIG log.dirs). Keep that value in the inventory."
    sed -i '/^log\.dirs[=: ]/d' previous/ringmain.properties
    printf '\nlog.dirs=%s\n' "$(setting $CONFIG log.dirs)" >>previous/ringmain.properties
    cp -a "$DROP_INS/setup.conf" previous/drop-ins
}

put_saved_settings() {
    local options file
    mapfile -t options < <(log_dirs_option previous/ringmain.properties)
    [ ${#options[@]} -eq 0 ] || "$STAGED_BINARY" setup "${options[@]}" >/dev/null || keep_log_dirs
    for file in previous/files/*; do [ ! -f "$file" ] || put "$file" "$FILES/${file##*/}"; done
    put previous/ringmain.properties $CONFIG
    [ ! -e previous/written.properties ] || cp previous/written.properties .
    rm -f $DROP_INS/{setup,ansible}.conf
    for file in previous/drop-ins/@(setup|ansible).conf; do cp -a "$file" $DROP_INS; done
    systemctl daemon-reload
}

# ---- asking the cluster ----------------------------------------------------------------------------------------------

# A running node would refuse certificates of another CA, and fail with them at its next start.
check_certificates() {
    [ -z "$(changed_files)" ] || ask cluster voters >/dev/null ||
        fail "The cluster does not accept the new certificates, or does not respond, so the node keeps its own." \
            "To replace the CA or expired certificates, stop ringmain.service on all nodes and run the role again."
}

# A damaged node can keep `ok-to-stop` from succeeding. It may then stop if the others have a quorum, and none of them
# is down or damaged too.
check_peers() {
    local peer
    if ! is_serving || ask cluster ok-to-stop "$(node_id)" --max-wait ${PATIENCE_SECONDS}s; then return 0; fi
    for peer in $ROLE_PEER_ADDRESSES; do
        ask cluster voters --bootstrap "$peer" --timeout ${PATIENCE_SECONDS}s >/dev/null ||
            fail "Neither this node nor $peer answers the role, so this node stays up. Check ringmain_client_settings." \
                "If the node is damaged, run \`systemctl stop ringmain\` on it, and then the playbook with the" \
                "settings that worked."
    done
}

# TEXT [OPTION]: of the service's present process.
has_logged() { grep -qE "$1" < <(journalctl "_SYSTEMD_INVOCATION_ID=$(unit InvocationID)" --output cat "${@:2}"); }

# ANSWER: a node that copies records may take long, but waiting does not help one that exits, refuses or is refused.
is_hopeless() {
    if [[ -e restarting && $(unit NRestarts) != 0 ]]; then
        true
    elif is_serving; then
        [[ $1 =~ $REFUSAL|low-memory || $1 == *"does not reach"*refused* ||
            ($1 == *"cannot be queried"* && $1 != *time*) ]] ||
            has_logged 'what="out of memory' --since=-5s # it then cannot answer low-memory
    else
        has_logged "level=(warn|error) .*(AUTHORIZATION_FAILED|is failing.*($REFUSAL))" --since=-30s ||
            { has_logged "there is no active controller" && ! has_logged "an active controller was elected"; }
    fi
}

is_in_sync() {
    [ "$(unit ActiveState)" = active ] || fail "The node does not start."
    read_settings
    ask cluster wait --node "$(node_id)" --max-wait 3s
}

# A new broker exits until its cluster has formed. Only a node that has worked before fails early.
wait_until_in_sync() {
    local end=$((SECONDS + ROLE_WAIT_SECONDS)) limit='' answer
    until answer=$(is_in_sync 2>&1); do
        answer=$(sed '/ Waiting: /d' <<<"$answer")
        limit=${limit:-$((SECONDS + PATIENCE_SECONDS))}
        [ -e previous ] && is_hopeless "$answer" || limit=
        [[ -n $(unit Job) || $(unit ActiveState) == activ* ]] && ((SECONDS < end && SECONDS < ${limit:-end})) ||
            fail_with_journal "$answer"$'\n'"The last lines of its log are:"
        sleep 1
    done
}

# ---- the steps -------------------------------------------------------------------------------------------------------

step_update() {
    systemctl enable --quiet ringmain
    tune
}

step_start() {
    if [ -n "$(restart_reasons)$(changed_files)" ]; then
        ! is_serving || fail "The node has begun to serve clients meanwhile, so it needs its turn. Run the role again."
        [ "$(unit LoadState)" = not-found ] || systemctl stop ringmain
        touch restarting
        install_package
        configure
    fi
    rm -rf restarting previous
    step_update
    # A new broker fails until its cluster has formed, and systemd starts it again.
    systemctl start ringmain || [[ $ROLE_START_OPTIONS == --join* ]] || fail_with_journal "The node does not start."
}

step_reload() {
    check_certificates
    save_settings
    put_files
    systemctl reload ringmain
    step_update
}

step_ok_to_stop() {
    local node
    node=$(node_id)
    check_certificates
    if refuses_peers || { is_unfinished && ! ask cluster wait --node "$node" --max-wait 3s; }; then
        check_peers
    else
        ask cluster ok-to-stop "$node" --max-wait "${ROLE_WAIT_SECONDS}s"
    fi
}

# The start of a node that the controllers refuse never ends, so neither systemctl nor the package may wait for it.
step_restart() {
    save_settings
    touch restarting
    configure
    systemctl stop ringmain
    install_package
    systemctl start --no-block ringmain
}

step_wait() { wait_until_in_sync; }
step_finish() { rm -rf restarting previous; }

# The package stays. A node that has not restarted since its settings were saved needs no restart now.
step_restore() {
    local has_restarted=true
    if is_serving && [ "$(unit InvocationID)" = "$(cat previous/invocation 2>/dev/null)" ]; then has_restarted=false; fi
    if [ ! -e previous ] || has_saved_settings; then
        if $has_restarted; then systemctl start --no-block ringmain; else step_finish; fi
        echo "The node's settings have not changed."
        return
    fi
    ! $has_restarted || check_peers >&2
    put_saved_settings
    if $has_restarted; then
        systemctl stop ringmain
        systemctl start --no-block ringmain
    else
        systemctl reload ringmain
    fi
    wait_until_in_sync
    step_finish
    echo "The node has its previous settings again, and is in sync."
}
