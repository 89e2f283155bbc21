# bash completion for ringmain. It reads the commands, subcommands and options from the program's --help, which is
# printed from the same tables that parse the arguments. The names of topics and groups come from `ringmain __complete`.

# The lower-case words of a help text that can be typed as they are: those in its usage lines that follow the command,
# and the first word of each entry in a list of subcommands.
_ringmain_words() {
    awk '/^(options|examples):/ { exit }
        sub(/^(usage:)? +ringmain [a-z-]+/, "") {
            count = split($0, words, /[][ |]+/)
            for (i = 1; i <= count; i++) if (words[i] ~ /^[a-z][a-z-]*$/) print words[i]
            next
        }
        /^  [a-z][a-z-]* / { print $1 }'
}

# The options of a help text, each followed by the name of its value if it takes one.
_ringmain_options() {
    sed -nE -e '/^options:/,/^examples:/!d' \
        -e 's/^  (-[[:alnum:]]), (--[[:alnum:]-]+)( [^ ]+)?( .*)?$/\1\3\n\2\3/p' \
        -e 's/^  (--[[:alnum:]-]+)( [^ ]+)?( .*)?$/\1\2/p'
}

_ringmain_profiles() {
    "$1" profile list --json 2>/dev/null </dev/null | sed -nE 's/^ *"name": "([^"]*)",?$/\1/p'
}

# Sets `words` to the words of a command line without their quoting, and `quote` to the quotation mark that is open at
# its end. It expands variables and ~/, and executes nothing. COMP_WORDS would keep the quoting, and split at = and :.
_ringmain_split() {
    local rest=$1 text='' begun='' piece length name
    local plain='^[[:alnum:]_.,:=/-]+' escapes="^[$]'([^']*)'" variable='^[$]([A-Za-z_][A-Za-z0-9_]*|[{][A-Za-z_][A-Za-z0-9_]*[}])'
    words=() quote=''
    while [[ -n $rest ]]; do
        piece=${rest:0:1} length=1
        if [[ $rest =~ $plain ]]; then
            piece=${BASH_REMATCH[0]} length=${#BASH_REMATCH[0]}
        elif [[ $piece == "$quote" ]]; then
            piece='' quote=''
        elif [[ $quote == "'" ]]; then
            :
        elif [[ $piece == \\ && (-z $quote || ${rest:1:1} == [\"\\\$\`]) ]]; then
            piece=${rest:1:1} length=2
        elif [[ $rest =~ $variable ]]; then
            name=${BASH_REMATCH[1]//[\{\}]/}
            piece=${!name-} length=${#BASH_REMATCH[0]}
        elif [[ -n $quote ]]; then
            :
        elif [[ $rest =~ $escapes ]]; then
            printf -v piece %b "${BASH_REMATCH[1]}"
            length=${#BASH_REMATCH[0]}
        elif [[ $rest == \$\'* ]]; then
            piece='' quote="\$'" length=2
        elif [[ $piece == [\"\'] ]]; then
            quote=$piece piece=''
        elif [[ -z $begun && $rest == \~/* ]]; then
            piece=$HOME
        elif [[ $piece == [[:space:]] ]]; then
            [[ -z $begun ]] || words+=("$text")
            text='' begun='' rest=${rest:1}
            continue
        fi
        text+=$piece begun=1 rest=${rest:length}
    done
    words+=("$text")
}

# The functions below use the variables of _ringmain.

# Sets `arguments` to the typed words that are neither options nor their values. The help does not say which options of
# other tools take a value, so all are assumed to.
_ringmain_find_arguments() {
    local each last=''
    arguments=()
    for each in "${typed[@]}"; do
        if [[ $each != -* ]]; then
            if [[ $'\n'$options$'\n' == *$'\n'"$last"$'\n'* || $last != -* || $last == *=* ]]; then
                arguments+=("$each")
            elif [[ ($last == -t || $last == --topic) && $options != *'--topic '* ]]; then
                arguments+=("$each")
            fi
        fi
        last=$each
    done
}

# Sets `kind` to topics or groups if the usage line has such a name at the cursor.
_ringmain_kind_of_argument() {
    local -a usage arguments
    local title_count=0 first at placeholder
    read -r -a usage <<<"${help#usage: ringmain }"
    [[ ${usage[*]} != *SUBCOMMAND* ]] || return 0
    while [[ ${usage[title_count]-} =~ ^[a-z][a-z-]*$ ]]; do ((++title_count)); done
    ((title_count > 0)) || return 0
    _ringmain_find_arguments
    # Another tool's spelling, such as `topic produce`, may have one word more.
    first=$title_count
    [[ ${arguments[first - 1]-} == "${usage[first - 1]}" || ${arguments[first]-} != "${usage[first - 1]}" ]] || ((++first))
    for ((at = title_count; at - title_count < ${#arguments[@]} - first; at++)); do
        [[ ${usage[at]-} != *... ]] || break
    done
    placeholder=${usage[at]-}
    placeholder=${placeholder//[^A-Z]/}
    if [[ $placeholder == NAME && ${usage[at - 1]} == *'|'* ]]; then
        placeholder=${arguments[-1]^^}
    elif [[ $placeholder == NAME && ${usage[0]} == topic ]]; then
        placeholder=TOPIC
    fi
    [[ $placeholder != TOPIC ]] || kind=topics
    [[ $placeholder != GROUP ]] || kind=groups
}

# The same for the value of the previous option.
_ringmain_kind_of_value() {
    [[ -n $value || ${help//$'\n'/ } =~ work\ too:.*\ "$previous"[,.] ]] || return 0
    if [[ $value == TOPIC* || $previous =~ ^(-t|--topics?)$ ]]; then
        kind=topics
    elif [[ $value == GROUP* || $previous =~ ^(-g|--group)$ ]]; then
        kind=groups
    fi
}

# Asks the cluster that the whole line selects. Of the typed words, only the options that select it are passed on.
_ringmain_names() {
    local -a words cluster=()
    local quote each name at names kept
    _ringmain_split "$COMP_LINE"
    for ((at = 1; at < ${#words[@]}; at++)); do
        each=${words[at]} name=${words[at]%%=*}
        [[ $each == *=* ]] || each+="=${words[at + 1]-}"
        case $name in
        -b | --bootstrap | --bootstrap-server | --broker-list | --brokers | -X | --profile | --command-config) cluster+=("$each") ;;
        --consumer.config | --producer.config) cluster+=("--command-config=${each#*=}") ;;
        esac
    done
    # Bash replaces only what follows an open quotation mark, or a character such as the colon.
    _ringmain_split "${line%"$replaced"}"
    kept=${words[-1]#"$joined"}
    # No timeout of the program itself covers everything that can hang, such as reading a file. The dot marks the end of
    # the output, whose last line may be incomplete.
    names=$(
        exec 2>/dev/null </dev/null
        timeout -s KILL 0.7 "$program" __complete "$kind" --word="$word" --kept="$kept" --quote="$quote" "${cluster[@]}"
        echo .
    )
    mapfile -t COMPREPLY <<<"$names"
    unset 'COMPREPLY[-1]'
    compopt +o filenames 2>/dev/null || : # the names are already quoted, and none is a directory
}

_ringmain() {
    local line=${COMP_LINE:0:COMP_POINT} replaced=${2-} joined='' kind=''
    local program word previous quote help options value candidates
    local -a words typed command
    COMPREPLY=()
    _ringmain_split "$line"
    ((${#words[@]} > 1)) || return 0
    program=${words[0]} word=${words[-1]} previous=${words[-2]} typed=("${words[@]:1:${#words[@]} - 2}")
    if [[ $word == --*=* ]]; then
        previous=${word%%=*} joined=${word%%=*}= word=${word#*=}
    fi
    # Options may precede the command.
    while [[ ${typed[0]-} == -* ]]; do
        [[ ${typed[0]} == *=* ]] || typed=("${typed[@]:1}")
        typed=("${typed[@]:1}")
    done
    command=("${typed[@]:0:2}")
    [[ ${command[1]-} == [a-z]* ]] || command=("${command[@]:0:1}")
    if [[ $previous == --profile && ${command[0]-} != tune ]] ||
        [[ $word != -* && ${typed[*]} =~ ^profile\ (use|print|delete)$ ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$(_ringmain_profiles "$program")" -- "$word")
        return
    fi
    # Nothing after --help is executed, but a subcommand that follows options is still found there.
    help=$("$program" "${command[@]}" --help "${typed[@]:${#command[@]}}" 2>/dev/null </dev/null) || return 0
    options=$(_ringmain_options <<<"$help")
    value=$(awk -v option="$previous" '$1 == option { print $2 }' <<<"$options")
    # These two take the name of a topic that does not exist.
    if [[ $word != -* && ! $help =~ ^usage:\ ringmain\ topic\ (create|undelete)\  ]]; then
        _ringmain_kind_of_value
        [[ -n $kind$value$joined ]] || _ringmain_kind_of_argument
    fi
    if [[ -n $kind ]]; then
        _ringmain_names
    elif [[ -n $value$joined ]]; then
        [[ $value != *FILE* && $value != *DIR* ]] || mapfile -t COMPREPLY < <(compgen -f -- "$replaced")
    elif [[ $word == -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$(grep -oE '^--[^ ]+' <<<"$options") --help" -- "$word")
    else
        candidates=$(_ringmain_words <<<"$help" | grep -vxFf <(printf '%s\n' "${typed[@]}"))
        mapfile -t COMPREPLY < <(compgen -W "$candidates" -- "$word")
        [[ ! ${help%%$'\n'*} =~ FILE|DIR|CONFIG ]] ||
            mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "$replaced")
    fi
}
complete -o filenames -F _ringmain ringmain
