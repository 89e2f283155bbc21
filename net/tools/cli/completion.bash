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

# The long options of a help text, each followed by the name of its value if it takes one.
_ringmain_options() {
    sed -nE '/^options:/,/^examples:/s/^  (-[[:alnum:]], )?(--[[:alnum:]-]+)( [^ ]+)?( .*)?$/\2\3/p'
}

_ringmain() {
    local program=${COMP_WORDS[0]/#\~\//$HOME/} word=${COMP_WORDS[COMP_CWORD]} help candidates
    local -a command=("${COMP_WORDS[@]:1:COMP_CWORD > 2 ? 2 : COMP_CWORD - 1}")
    COMPREPLY=()
    [[ ${command[1]-} == [a-z]* ]] || command=("${command[@]:0:1}")
    # Nothing after --help is executed, but a subcommand that follows options is still found there.
    help=$("$program" "${command[@]}" --help "${COMP_WORDS[@]:${#command[@]}+1:COMP_CWORD-${#command[@]}-1}" 2>/dev/null </dev/null) || return 0
    local options value
    options=$(_ringmain_options <<<"$help")
    value=$(awk -v option="${COMP_WORDS[COMP_CWORD - 1]}" '$1 == option { print $2 }' <<<"$options")
    if [ -n "$value" ]; then
        [[ $value != *FILE* && $value != *DIR* ]] || mapfile -t COMPREPLY < <(compgen -f -- "$word")
    elif [[ $word == -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$(cut -d' ' -f1 <<<"$options") --help" -- "$word")
    else
        candidates=$(_ringmain_words <<<"$help" | grep -vxFf <(printf '%s\n' "${COMP_WORDS[@]:1:COMP_CWORD - 1}"))
        mapfile -t COMPREPLY < <(compgen -W "$candidates" -- "$word")
        [[ ${help%%$'\n'*} != *FILE* && ${help%%$'\n'*} != *DIR* ]] ||
            mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "$word")
    fi
}
complete -o filenames -F _ringmain ringmain
