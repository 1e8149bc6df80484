# shellcheck shell=bash
# Completion of holdfast for bash.

# _holdfast_options COMMAND: prints its options.
_holdfast_options() {
  local obtain='-n --nonblock -w --wait -E --conflict-exit-code -q --quiet --verbose --ttl -s --shared --max-holders'
  local servers='--config --nodes --cluster --seats --groups --max-ttl --membership --new-installation
    --key-prefix --owner --json'
  case $1 in
    '') echo '-V --version' ;;
    run) echo "$obtain --once-per --once-at --overlap --catch-up-to --on-lost --grace --max-hold $servers" ;;
    elect) echo "--verbose --ttl --on-lost --grace $servers" ;;
    acquire) echo "$obtain --keep $servers" ;;
    extend) echo "--ttl $servers" ;;
    top) echo "--once $servers" ;;
    wait) echo "-w --wait -E --conflict-exit-code $servers" ;;
    inspect) echo "-q --quiet $servers" ;;
    break) echo "-y --yes $servers" ;;
    release|resize|list|watch|doctor|reconfigure) echo "$servers" ;;
    bench)
      echo "--clients --threads --names --duration --hold --ttl --rate --full --private --progress --report
        --compare --check -s --shared --max-holders $servers" ;;
    schedule) echo "--check $servers" ;;
    jobs|'jobs history'|'jobs run') echo "--file $servers" ;;
    'jobs pause'|'jobs resume') echo "$servers" ;;
    'nodes up') echo '--dir -N --count --json' ;;
    'nodes status'|'nodes down') echo '--dir --json' ;;
  esac
  echo '-h --help'
}

# _holdfast_names: completes the name of a lock that is held. Silent when the servers do not answer.
_holdfast_names() {
  local word=${COMP_LINE:0:COMP_POINT} name
  word=${word##* }
  while read -r name _; do
    # Readline begins a new word behind a colon.
    COMPREPLY+=("${name#"${word%"${word##*:}"}"}")
  done < <(timeout 1 holdfast list "$word*" 2>/dev/null | sed -n '2,200p;200q')
}

# _holdfast_command FIRST: completes the command that begins at this word.
_holdfast_command() {
  if declare -F _command_offset >/dev/null; then  # From the package bash-completion.
    _command_offset "$1"
    return
  fi
  compopt -o default
  (( COMP_CWORD > $1 )) || mapfile -t COMPREPLY < <(compgen -c -- "${COMP_WORDS[COMP_CWORD]}")
}

_holdfast() {
  local word=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
  local command='' choice='' i=2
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

  # Readline makes three words of --on-lost=kill.
  if [[ $word == = ]]; then
    word=''
  elif [[ $previous == = ]]; then
    previous=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  case $command in
    '') choice='run elect acquire extend release inspect list top watch wait break resize doctor reconfigure bench schedule jobs nodes' ;;
    nodes) choice='up status down' ;;
    jobs) choice='history run pause resume' ;;
  esac
  [[ $word != -* ]] || choice=$(_holdfast_options "$command")
  case $previous in
    --on-lost) choice='term kill ignore' ;;
    --overlap) choice='skip queue allow' ;;
    --config|--file|--report|--compare) compopt -o default; return ;;
    --dir) compopt -o dirnames; return ;;
  esac
  if [[ $command == schedule && $word != -* ]]; then
    compopt -o default
    return
  fi
  if [[ $command =~ ^(extend|release|inspect|wait|break|resize)$ && $word != -* && $previous =~ ^([^-]|--json$|--yes$|-y$) ]]; then
    _holdfast_names
    return
  fi
  mapfile -t COMPREPLY < <(compgen -W "$choice" -- "$word")
}
complete -F _holdfast holdfast
