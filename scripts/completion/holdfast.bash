# shellcheck shell=bash
# Completion of holdfast for bash.

# _holdfast_look_up COMMAND PREVIOUS: asks the program. Sets `commands` and `options` to what may follow COMMAND,
# `topics` to the help topics, and `value` and `choices` to the value of the option PREVIOUS, if it takes one.
_holdfast_look_up() {
  local program=holdfast kind parent names placeholder values
  [[ ${words[0]} != */holdfast || ! -x ${words[0]} ]] || program=${words[0]}
  while IFS='|' read -r kind parent names placeholder values _; do
    [[ $parent == "$1" ]] || continue
    case $kind in
      command) commands+=" $names" ;;
      topic) topics+=" $names" ;;
      option)
        options+=" $names"
        [[ " $names " != *" $2 "* ]] || value=$placeholder choices=$values ;;
    esac
  done <<<"$(command "$program" help index 2>/dev/null)"
}

# _holdfast_read TEXT: splits the beginning of a command line as bash would, but expands nothing.
# Sets `words`, and for the last word:
#   quote    ', " or $ (for $') while a quote is open
#   tail     the end of TEXT that readline replaces: it begins behind a blank, an open quote, or a
#            character such as : or =. (Behind sudo, bash-completion passes another text as $2.)
#   kept     what the word says before `tail`
#   expands  not empty if bash would expand a part of `kept`
_holdfast_read() {
  local LC_ALL=C rest=$1 text='' started='' active='' c
  local -a at_break=("$1" '' '') at_quote
  words=() quote=''
  while [[ $rest ]]; do
    c=${rest:0:1} rest=${rest:1}
    case $quote$c in
      [$' \t\n'])
        [[ ! $started ]] || words+=("$text")
        text='' started='' active='' at_break=("$rest" '' '')
        continue ;;
      \'|\") quote=$c at_quote=("$rest" "$text" "$active") ;;
      \'\'|\"\"|\$\') quote='' ;;
      \\) text+=${rest:0:1} rest=${rest:1} ;;
      \"\\)
        [[ $rest && $rest != [\"\\\$\`]* ]] || c=${rest:0:1} rest=${rest:1}
        text+=$c ;;
      \$\\)
        # An escape that is not finished yet stands for nothing.
        [[ ! $rest =~ ^(x[[:xdigit:]]?|[0-7]{0,2})$ ]] || break
        [[ $rest =~ ^(x[[:xdigit:]]{1,2}|[0-7]{1,3}|.) ]]
        rest=${rest:${#BASH_REMATCH}} c=\\${BASH_REMATCH[0]}
        text+=${c@E} ;;
      \$)
        if [[ $rest == \'* ]]; then
          quote=$c rest=${rest:1} at_quote=("$rest" "$text" "$active")
        else
          text+=$c active=1
        fi ;;
      [\`*?[!]|\"[\$\`!]) text+=$c active=1 ;;
      @) [[ $COMP_WORDBREAKS != *@* ]] || at_break=("@$rest" "$text" "$active"); text+=$c ;;
      ?) text+=$c; [[ $COMP_WORDBREAKS != *"$c"* ]] || at_break=("$rest" "$text" "$active") ;;
      *) text+=$c ;;
    esac
    started=1
  done
  words+=("$text")
  [[ ! $quote ]] || at_break=("${at_quote[@]}")
  tail=${at_break[0]} kept=${at_break[1]} expands=${at_break[2]}
}

# _holdfast_quote TEXT ENCODING: sets `quoted` to what stands for TEXT where `quote` is open.
# Invisible bytes come as \xNN and stay so. Other bytes above 127 are only safe in UTF-8: in Big5
# or GBK they would swallow a backslash.
_holdfast_quote() {
  local LC_ALL=C rest=$1 plain='-A-Za-z0-9_./:=@%+,' c
  [[ $2 != utf8 ]] || plain+=$'\x80-\xff'
  local -r pattern="^([$plain]*)(\\\\x..|.)?"
  quoted=''
  while [[ $rest && $rest =~ $pattern ]]; do
    quoted+=${BASH_REMATCH[1]} c=${BASH_REMATCH[2]} rest=${rest:${#BASH_REMATCH}}
    [[ $c ]] || break
    [[ $c != '\x5c' ]] || c=\\
    [[ $c == [[:ascii:]]* ]] || printf -v c '\\x%02x' "'$c"
    case $quote$c in
      \$\'|\$\\) printf -v c '\\x%02x' "'$c" ;;
      \$?*) ;;
      *\\x??) c=$quote\$\'$c\'$quote ;;
      \'\'|\"!) c=$quote\\$c$quote ;;
      ?|\"[\"\\\$\`]) c=\\$c ;;
    esac
    quoted+=$c
  done
}

# _holdfast_names: completes the name of a lock. Silent when the servers do not answer.
_holdfast_names() {
  [[ ! $expands ]] || return 0
  local pattern=${words[-1]} close=${quote/\$/\'} mark='-- ' encoding='' euro=$'\xe2\x82\xac'
  (( ${#euro} != 1 )) || encoding=utf8
  local LC_ALL=C quoted name c
  for c in "${words[@]:0:${#words[@]}-1}"; do [[ $c != -- ]] || mark=''; done
  [[ ! $mark || ! $quote ]] || mark="--$close ${quote/\$/\$\'}"
  for c in \\ '*' '?' '['; do pattern=${pattern//"$c"/\\"$c"}; done
  while IFS= read -r name; do
    [[ $name != *'\x00'* ]] || continue  # No argument can hold this byte.
    [[ $name != -* || ! $mark || ! $kept ]] || continue
    for (( c = ${#kept}; c > 0; --c )); do
      if [[ $name == \\* ]]; then name=${name:4}; else name=${name:1}; fi
    done
    _holdfast_quote "$name" "$encoding"
    # A name that begins with a dash goes behind --.
    [[ $name != -* || $kept ]] || quoted=$mark$quoted
    # Readline takes a quote at either end for the one that opens or closes the word.
    [[ ! $close || $quoted != *"$close" ]] || quoted+=$close
    [[ ! $close || $quoted != "$close"* ]] || quoted=$close$quoted
    COMPREPLY+=("$quoted")
  done < <(timeout 1 holdfast list --names -- "$pattern*" 2>/dev/null | head -n 500)
  # The names that were left out may have less in common.
  (( ${#COMPREPLY[@]} < 500 )) || COMPREPLY+=("$tail")
}

# _holdfast_command FIRST: completes the command that begins at this word.
_holdfast_command() {
  if declare -F _command_offset >/dev/null; then  # From the package bash-completion.
    _command_offset "$1"
    return
  fi
  compopt -o default
  (( COMP_CWORD == $1 )) || return 0
  compopt -o filenames  # Readline quotes them.
  mapfile -t COMPREPLY < <(compgen -c -- "${words[-1]}")
}

_holdfast() {
  local line=${COMP_LINE:0:COMP_POINT} command='' choice='' i=2
  local words quote tail kept expands
  _holdfast_read "$line"
  local word=${words[-1]} previous=${words[-2]}
  COMPREPLY=()
  (( COMP_CWORD == 1 )) || command=${COMP_WORDS[1]}
  if [[ $command == run || $command == elect ]]; then
    # In `holdfast run -- -x -- COMMAND` the first -- is for the name.
    [[ ${COMP_WORDS[2]} != -- ]] || i=3
    for (( ; i < COMP_CWORD; ++i )); do
      [[ ${COMP_WORDS[i]} != -- ]] || { _holdfast_command $(( i + 1 )); return; }
    done
  fi
  # `nodes up` and `jobs pause` are commands of two words.
  if [[ $command == nodes || $command == jobs ]] && (( COMP_CWORD > 2 )) && [[ ${COMP_WORDS[2]} != -* ]]; then
    command+=" ${COMP_WORDS[2]}"
  fi

  local takes_name=''
  if [[ $command =~ ^(extend|release|inspect|wait|break|resize)$ ]]; then
    for (( i = 2; i < ${#words[@]} - 1; ++i )); do
      [[ ${words[i]} != -- ]] || { _holdfast_names; return; }
    done
    takes_name=1
  fi
  [[ $word != --*=* ]] || previous=${word%%=*} word=${word#*=} takes_name=''
  local commands='' options='' topics='' value='' choices=''
  _holdfast_look_up "${command#help}" "$previous"
  case $command in
    '') choice="$commands help" ;;
    help) (( COMP_CWORD > 2 )) || choice="$commands $topics" ;;
    *) choice=$commands ;;
  esac
  [[ $word != -* ]] || choice=$options
  case $value in
    FILE*) compopt -o default; return ;;
    DIR) compopt -o dirnames; return ;;
    ?*) choice=$choices takes_name='' ;;
  esac
  if [[ $command == schedule && ! $value && $word != -* ]]; then
    compopt -o default
    return
  fi
  mapfile -t COMPREPLY < <(compgen -W "$choice" -- "$word")
  # A word with a dash is a name if it is quoted, or if no option begins so.
  if [[ $takes_name ]] && [[ ${#COMPREPLY[@]} == 0 || ${line##* } != -* ]]; then
    COMPREPLY=()
    _holdfast_names
  fi
}
complete -F _holdfast holdfast
