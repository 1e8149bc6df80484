#compdef holdfast
# Completion of holdfast for zsh.

# _holdfast_look_up COMMAND: asks the program. Adds the options of COMMAND to `specs`, for _arguments, its
# subcommands to `choice`, and the help topics to `topics`.
_holdfast_look_up() {
  local row kind parent names value choices excluded text name action
  for row in ${(M)${(f)"$(command $program help index 2>/dev/null)"}:#(command|topic|option)\|$1\|*}; do
    IFS='|' read -r kind parent names value choices excluded text <<<$row
    text=${text%%. *}
    case $kind in
      command) choice+=("$names:$text"); continue ;;
      topic) topics+=("$names:$text"); continue ;;
    esac
    case $value in
      FILE*) action=_files ;;
      DIR) action='_files -/' ;;
      PID) action=_pids ;;
      *) action=${choices:+($choices)} ;;
    esac
    for name in ${=names}; do
      if [[ $value && $name == --* ]]; then name+='='; elif [[ $value ]]; then name+='+'; fi
      specs+=("${excluded:+($excluded)}*${name}[${text//\]/\\]}]${value:+:${value}:${action:- }}")
    done
  done
}

# _holdfast_names [no-option]: completes the name of a lock. Silent when the servers do not answer.
_holdfast_names() {
  setopt localoptions extendedglob
  # $PREFIX still has its quoting, so the servers only get its letters. compadd does the rest.
  local quote=$compstate[quote] pattern=${PREFIX%%\$\'*} name ret=1
  [[ $quote != \$* ]] || pattern=${PREFIX%%\\*}
  pattern=${pattern//[^[:alnum:]]##/*}
  local -a shown names dashed
  shown=(${(f)"$(timeout 1 holdfast list --names -- "$pattern*" 2>/dev/null | head -n 5000)"})
  # The names that were left out may have less in common.
  (( $#shown < 5000 )) || compstate[insert]=''
  shown=(${shown:#*\\x00*})  # No argument can hold this byte.
  if [[ $quote == [\'\"] ]]; then
    # Inside of these quotes zsh writes an invalid byte as $'\NNN', which gives another name.
    for name in $shown; do
      [[ ${(g::)name} == *[[:INVALID:][:INCOMPLETE:]]* ]] || names+=($name)
    done
    shown=($names)
  fi
  if (( ${words[(i)--]} >= CURRENT )); then
    # A name that begins with a dash goes behind --. Options come first.
    [[ $words[CURRENT] == -* && $1 != no-option ]] || dashed=(${(M)shown:#-*})
    shown=(${shown:#-*})
    compadd -D dashed -- ${(g::)dashed}
    (( $#dashed )) && compadd -U -P "--${quote#\$} $quote" -d dashed -- ${(g::)dashed} && ret=0
  fi
  compadd -d shown -- ${(g::)shown} && ret=0
  return ret
}

_holdfast() {
  local -a specs choice topics
  local command='' mark program=holdfast
  [[ $words[1] != */holdfast || ! -x $words[1] ]] || program=$words[1]
  if (( CURRENT == 2 )); then
    choice=('help:Show the help of a command or a topic')
  elif [[ $words[2] != help || $CURRENT != 3 ]]; then
    shift words
    (( --CURRENT ))
    command=$words[1]
  fi
  if [[ $command == nodes || $command == jobs ]] && [[ $words[2] != -* ]] && (( CURRENT > 2 )); then
    shift words
    (( --CURRENT ))
    command+=" $words[1]"
  elif [[ $command == run || $command == elect ]]; then
    # In `holdfast run -- -x -- COMMAND` the first -- is for the name.
    mark=${words[(i)--]}
    (( mark != 2 )) || mark=${words[(ib:3:)--]}
    if (( mark < CURRENT )); then
      shift $mark words
      (( CURRENT -= mark ))
      _normal
      return
    fi
  fi
  _holdfast_look_up "$command"
  (( CURRENT == 2 )) || choice+=($topics)
  case $command in
    ''|nodes|jobs) specs+=('*: :{_describe command choice}') ;;
    run|elect|acquire) specs+=('*: :_guard "^-*" "name of a lock"') ;;
    jobs*) specs+=(':name of a job: ') ;;
    extend|release|inspect|wait|break) specs+=('*:name of a lock:_holdfast_names') ;;
    resize) specs+=(':name of a lock:_holdfast_names' ':number of permits: ') ;;
    schedule) specs+=(':jobs file:_files') ;;
    list|top|watch) specs+=(':pattern, such as order\:*: ') ;;
  esac
  if [[ $specs != *:_holdfast_names* || ${PREFIX#\\} != -* || $PREFIX == --*=* ]]; then
    _arguments -s -S "${specs[@]}"
  else
    # A word with a dash is a name if it is quoted, or if no option begins so.
    [[ $words[CURRENT] == -* ]] && _arguments -s -S "${specs[@]}" || _holdfast_names no-option
  fi
}

# An autoloaded function runs its file at the first call.
if [[ $funcstack[1] == _holdfast ]]; then
  _holdfast "$@"
else
  compdef _holdfast holdfast
fi
