#!/usr/bin/env bash
# Runs one case of a transcript, for transcript_test.cc: transcript.sh FILE LINE FOLDER [PORT...]
#
#   == Name (3 servers)  starts a case, in an empty folder. The steps above the first case run before each case.
#                        The servers are durable, unless the line ends with `, no AOF)`.
#   $ COMMAND            starts a step. All steps of a case share one bash. Lines with "> " continue the command.
#   | WORDS => TEXT      is a row of a table. The step runs for each row, with WORDS in "$@". "=> TEXT" is optional.
#   [64]                 is the exit status. The default is 0.
#   out: PATTERN         must occur in stdout, `err: PATTERN` in stderr, and `never: PATTERN` in neither.
#   no out, no err       say that the stream is empty.
#   PATTERN              is a line of stdout. If a step has such lines, they are all of its stdout.
#
# In a pattern, `...` is any text, {{REGEX}} a regular expression, ${NAME} a variable, and ${TEXT} the pattern of the
# row. A leading ^ is the start of the stream. HOLDFAST_NODES lists all servers. The first has PORT1, the address
# NODE1, and URL1. Nothing listens at the address DEAD.
set -uo pipefail

# --- Commands for transcripts ---

# redis NUMBER|all COMMAND...
redis() {
  local port ports=("${_ports[@]}")
  [[ $1 == all ]] || ports=("${_ports[$1 - 1]}")
  for port in "${ports[@]}"; do "$SERVER_CLI" -e -p "$port" "${@:2}" || return; done
}

# eventually LINE: repeats a line of shell code until it succeeds.
eventually() {
  local deadline=$(( SECONDS + 30 ))
  until eval "$1"; do
    (( SECONDS < deadline )) || return 1
    sleep 0.02
  done
}

# use_default_timeout: for a case that waits for the command timeout, which HOLDFAST_NODES otherwise raises.
use_default_timeout() { HOLDFAST_NODES=${HOLDFAST_NODES//"?${HOLDFAST_NODES##*\?}"/}; }

# stop_server NUMBER
stop_server() { redis "$1" SHUTDOWN NOSAVE && eventually "! redis $1 PING" &>/dev/null; }

# copies KEY: prints how many servers have the key.
copies() { redis all EXISTS "$1" | awk '{ sum += $1 } END { print sum }'; }

# freed NAME: waits until no server has the lock.
freed() { eventually "[[ \$(copies lock:$1) == 0 ]]"; }

# copy_to_all KEY: a new client takes its first lock without the servers that connect late.
copy_to_all() { redis all SET "$1" "$(redis all GET "$1" | sort | tail -n 1)" NX PX 30000 >/dev/null; }

# --- The runner. Its variables start with _, because the steps can see them. ---

fail() {
  printf '%s:%s: expected %s\n$ %s\n| %s\n[%s]\nstdout: %s\nstderr: %s\n' "$_file" "$_start" "$1" "$_command" \
    "$_row" "$_status" "${_out:0:4000}" "${_err:0:4000}"
  exit 1
}

# contains TEXT PATTERN
contains() {
  local _rest=$2 _regex='' _literal _name _i LC_ALL=C
  [[ $_row != *'=> '* ]] || _rest=${_rest//\$\{TEXT\}/"${_row#*=> }"}
  [[ $_rest != ^* ]] || _regex=^ _rest=${_rest:1}
  while [[ -n $_rest ]]; do
    _literal=''
    case $_rest in
      ...*) _regex+='.*' _rest=${_rest:3} ;;
      '{{'*) _rest=${_rest:2} _regex+="(${_rest%%\}\}*})" _rest=${_rest#*\}\}} ;;
      \$\{*) _rest=${_rest:2} _name=${_rest%%\}*} _rest=${_rest#*\}} _literal=${!_name} ;;
      *) _literal=${_rest:0:1} _rest=${_rest:1} ;;
    esac
    for (( _i = 0; _i < ${#_literal}; ++_i )); do
      [[ '\.[{()*+?^$|' != *"${_literal:_i:1}"* ]] || _regex+=\\
      _regex+=${_literal:_i:1}
    done
  done
  [[ $1 =~ $_regex ]]
  local _result=$?
  (( _result < 2 )) || fail "a valid pattern: $2"
  return "$_result"
}

run_row() {
  local _expectation _wanted=0 _screen=''
  eval "set -- ${_row%%=> *}" || exit 1
  eval "$_command" </dev/null >"$_folder/.out" 2>"$_folder/.err"
  _status=$?
  IFS= read -rd '' _out <"$_folder/.out"
  IFS= read -rd '' _err <"$_folder/.err"
  for _expectation in "${_expectations[@]}"; do
    case $_expectation in
      \[[0-9]\]|\[[0-9][0-9]\]|\[[0-9][0-9][0-9]\]) _wanted=${_expectation:1:-1} ;;
      'out: '*) contains "$_out" "${_expectation#*: }" ;;
      'err: '*) contains "$_err" "${_expectation#*: }" ;;
      'never: '*) ! contains "$_out$_err" "${_expectation#*: }" ;;
      'no out') [[ -z $_out ]] ;;
      'no err') [[ -z $_err ]] ;;
      *) _screen+=$_expectation$'\n' ;;
    esac || fail "$_expectation"
  done
  (( _status == _wanted )) || fail "[$_wanted]"
  [[ -z $_screen ]] || contains "$_out" "^$_screen{{\$}}" || fail $'this output:\n'"$_screen"
}

run_step() {
  for _row in "${_rows[@]:-}"; do run_row; done
  _command='' _rows=() _expectations=()
}

# run_after LINE: runs the steps up to the next case.
run_after() {
  local _number=$1 _line _start=$1 _command='' _rows=() _expectations=()
  for _line in "${_lines[@]:$1}"; do
    (( ++_number ))
    case $_line in
      '== '*) break ;;
      ''|'# '*) ;;
      '$ '*) run_step; _command=${_line:2} _start=$_number ;;
      '> '*) _command+=$'\n'${_line:2} ;;
      '| '*) _rows+=("${_line:2}") ;;
      *) _expectations+=("$_line") ;;
    esac
  done
  run_step
}

_file=$1 _folder=$3 _ports=("${@:4}")
for (( _i = 1; _i <= ${#_ports[@]}; ++_i )); do
  _port=${_ports[_i - 1]}
  declare "PORT$_i=$_port" "NODE$_i=127.0.0.1:$_port" "URL$_i=redis://127.0.0.1:$_port"
done
(( ${#_ports[@]} )) || unset HOLDFAST_NODES
PATH=${PROGRAM%/*}:$PATH
mapfile -t _lines <"$_file" && cd "$_folder" || exit 1
run_after 0
run_after "$2"
