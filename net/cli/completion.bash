# bash completion for ringmain
_ringmain() {
    local word=${COMP_WORDS[COMP_CWORD]} command=${COMP_WORDS[1]}
    if [ "$COMP_CWORD" -eq 1 ]; then
        mapfile -t COMPREPLY < <(compgen -W "start demo format topic config produce consume group txn cluster top dump bench recover recover-quorum version" -- "$word")
        return
    fi
    local common="--bootstrap --timeout --json --help" more=""
    case $command in
    start) more="--cluster --join --override" common="--help" ;;
    demo) more="--port" common="--help" ;;
    format) more="random-uuid --config --cluster-id --standalone --initial-controllers --no-initial-controllers --ignore-formatted --feature --release-version" common="--help" ;;
    topic) more="create list describe alter delete --partitions --replication-factor --replica-assignment --config --validate" ;;
    config) more="describe alter topic broker --all --set --delete" ;;
    produce) more="--key-separator --null --header --compression --acks --no-idempotence --transactional-id --transaction-timeout-ms --partition" ;;
    consume) more="--group --instance --partition --beginning --end --offset --timestamp --count --exit --format --isolation" ;;
    group) more="list describe reset-offsets delete delete-offsets --state --topic --partition --to-earliest --to-latest --to-offset --to-timestamp --by-duration --dry-run" ;;
    txn) more="list describe find-hanging abort-hanging --state --producer-id --running-longer-than --pattern --partition --start-offset --dry-run" ;;
    cluster)
        more="describe rebalance add drain cordon uncordon cancel elect remove voters upgrade-voters add-voter remove-voter preflight --execute --throttle --at-once"
        [ "${COMP_WORDS[2]}" != elect ] || more="--preferred --unclean --partition"
        ;;
    top) more="--metrics --interval --count --partitions" ;;
    dump) more="--records --verify" common="--help" ;;
    recover) common="--help" ;;
    recover-quorum) more="--force-voter --discard-log" common="--help" ;;
    bench) more="produce fetch tail ping idle --topic --partitions --config --delete --connections --in-flight --rate --acks --record-bytes --records --batch-bytes --compression --read-bytes --consumers --backfill --backfill-rate --seconds --warm-up --threads --spin --pid --raw" ;;
    esac
    mapfile -t COMPREPLY < <(compgen -W "$common $more" -- "$word")
    case $command in start | format | produce | dump | recover | recover-quorum) mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "$word") ;; esac
}
complete -F _ringmain ringmain
