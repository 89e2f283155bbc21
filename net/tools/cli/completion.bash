# bash completion for ringmain. It reads the commands, subcommands and options from the program's --help, which is
# printed from the same tables that parse the arguments.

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

_ringmain() {
    local program=${COMP_WORDS[0]/#\~\//$HOME/} word=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
    local help options value candidates
    local -a typed=("${COMP_WORDS[@]:1:COMP_CWORD - 1}") command
    COMPREPLY=()
    # Options may precede the command. Bash makes words of the = and : in their values.
    while [[ ${typed[0]-} == -* || ${typed[0]-} == [=:] ]]; do
        [[ ${typed[1]-} != = ]] || typed=("${typed[@]:1}")
        typed=("${typed[@]:2}")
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
    if [ -n "$value" ]; then
        [[ $value != *FILE* && $value != *DIR* ]] || mapfile -t COMPREPLY < <(compgen -f -- "$word")
    elif [[ $word == -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$(grep -oE '^--[^ ]+' <<<"$options") --help" -- "$word")
    else
        candidates=$(_ringmain_words <<<"$help" | grep -vxFf <(printf '%s\n' "${typed[@]}"))
        mapfile -t COMPREPLY < <(compgen -W "$candidates" -- "$word")
        [[ ! ${help%%$'\n'*} =~ FILE|DIR|CONFIG ]] ||
            mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "$word")
    fi
}
complete -o filenames -F _ringmain ringmain
