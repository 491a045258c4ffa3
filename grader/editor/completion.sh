# Tab completion for grader/grade in bash and zsh: labs, parts, tests and
# options. Load it from ~/.bashrc or ~/.zshrc:
#
#     source /path/to/this/kit/grader/editor/completion.sh

if [ -n "${ZSH_VERSION-}" ]; then
    _conclave_grade() {
        local found
        found=$(${~words[1]} --complete "${(@)words[2,CURRENT]}" 2>/dev/null)
        if [ -n "$found" ]; then
            compadd -- "${(@f)found}"
        else
            _files
        fi
    }
    whence compdef >/dev/null || { autoload -Uz compinit && compinit; }
    compdef _conclave_grade grade
else
    _conclave_grade() {
        local found
        found=$("${COMP_WORDS[0]/#\~/$HOME}" --complete \
            "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
        COMPREPLY=($found)
    }
    complete -o default -F _conclave_grade grade
fi
