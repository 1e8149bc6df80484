# shellcheck shell=bash
# For scripts/check: runs single checks, stores their results, and prints the summary. In build/checks:
#   NAME.log          the output of a check's latest run
#   passed/HASH       the seeds with which a check has passed on these inputs
#   failed/NAME/HASH  a folder with the log of each failure on these inputs
#   failed/NAME/seed  the seed of the last failure, until the check passes with it
#   run/              the state of the current run
# shellcheck disable=SC2154  # scripts/check sets the options and the current part.

store=$(build_dir checks)
run=$store/run

digest() { sha256sum | cut -c -20; }
file_name() { printf %s "$part: $1" | tr -cs '[:alnum:]' -; }
progress() { printf '%3d:%02d  %-7s %s\n' $(( SECONDS / 60 )) $(( SECONDS % 60 )) "$1" "$2"; }

# A failure can only be repeated with these options.
search_size() {
  (( ! long )) || printf %s -long
  echo "${minutes:+-$minutes-minutes}${schedules:+-$schedules-schedules}"
}

is_in_gate() { [[ ${tier_of[$part]-} == gate ]]; }

# programs_of PART, paths_of PART: the two kinds of inputs.
programs_of() { tr ' ' '\n' <<<"${inputs_of[$1]}" | grep '^bin/' || true; }
paths_of() { tr ' ' '\n' <<<"${inputs_of[$1]}" | grep -v '^bin/' || true; }

# list_files PATH...: those of the working tree, each ended by a null byte.
list_files() { git ls-files -z --cached --others --exclude-standard -- "$@" | sort -zu; }

# Prints what counts of the current part's files.
describe_files() {
  local paths cpp='\.(cc|h)$'
  mapfile -t paths < <(paths_of "$part")
  (( ${#paths[@]} )) || return 0
  if [[ ${paths[*]} == . ]]; then
    list_files . | xargs -0 sha256sum
  else
    list_files "${paths[@]}" | grep -zvE "$cpp" | xargs -0r sha256sum
    # With these options, the preprocessor only removes the comments. `tail` adds the names of the files.
    list_files "${paths[@]}" | grep -zE "$cpp" | xargs -0r tail -v -n +1 | g++ -x c++ -fpreprocessed -dD -E -P -w -
  fi
}

# Prints the code of the current part's function, and of each function that it names, directly or not.
describe_commands() {
  local names=part_$part earlier=''
  # shellcheck disable=SC2086  # The names are words.
  while [[ $names != "$earlier" ]]; do
    earlier=$names
    names=$(declare -f $names | grep -oE '\w+' | grep -Fx "$(compgen -A function)" | sort -u)
  done
  # shellcheck disable=SC2086
  declare -f $names
}

hash_programs() {
  local program
  for program in $(programs_of "$part"); do sha256sum <"$(build_dir release)/$program"; done | digest
}

# hash_inputs: of the current part's files and commands, the options, the environment and the installed software.
hash_inputs() {
  {
    describe_files || true
    describe_commands
    search_size
    env | grep -E '^((HOLDFAST|GTEST|PYTEST)_\w+|NODE_OPTIONS|CC|CXX|(C|CXX|LD)FLAGS|CMAKE_PREFIX_PATH)=' |
      grep -v _SEED= | sort || true
    uname -rm
    dpkg-query --show || rpm --query --all || pacman --query || true
    type -P "${HOLDFAST_TEST_SERVER:-redis-server}" "${CXX:-c++}" clang++ node python3 |
      xargs -d '\n' stat --dereference --format '%n %s %Y' || true
  } 2>/dev/null | digest
}

# with_log FILE COMMAND...: in a subshell, so that the command may exit or change variables.
with_log() {
  if is_in_gate; then ( "${@:2}" ) 2>&1 | tee "$1"; else ( "${@:2}" ) &>"$1"; fi {store_lock}>&-
}

# record VERDICT SECONDS CPU-SECONDS TITLE
record() {
  printf '%-7s %5d s %5d s  %s\n' "$1" "$2" "$3" "$part: $4" >>"$run/results"
  progress "$1" "$part: $4 ($2 s)"
}

# step TITLE COMMAND...: runs the command, and fails if it does. Unlike a check it is never skipped, so it suits builds.
# If the caller sets `may_skip`, the exit status 77 means that the command could not run, and its last line says why.
step() {
  local log status=0 verdict=ok seconds user system TIMEFORMAT='%0R %0U %0S'
  log=$store/$(file_name "$1").log
  progress started "$part: $1"
  { time with_log "$log" "${@:2}"; } 2>"$run/$lane.time" || status=$?
  (( status == 0 )) || verdict=FAILED
  [[ $status != 77 || -z ${may_skip-} ]] || verdict=skipped
  # An interrupted command has neither passed nor failed.
  [[ ! -e $run/stopped ]] || exit 130
  read -r seconds user system < <(tail -n 1 "$run/$lane.time")
  record "$verdict" "$seconds" $(( user + system )) "$1"
  [[ $verdict != FAILED ]] || echo "$log" >>"$run/failed"
  [[ $verdict != skipped ]] || echo "Skipped: $part: $1 ($(tail -n 1 "$log"))" >>"$run/notes"
  ! is_in_gate || echo "$verdict $(tail -n 1 "$log")" >>"$run/gate"
  [[ $verdict != skipped ]] || return 77
  [[ $verdict == ok ]]
}

# check TITLE COMMAND...: a step that is skipped if it has passed on the same inputs. The caller can set `versions` to
# describe further inputs, such as a server. The gate skips nothing, and ends at its first failure.
check() {
  local name programs hash passes failures
  if is_in_gate; then
    step "$@" && return
    kill -s USR1 $$
    exit 0
  fi
  name=$(file_name "$1")
  programs=$(hash_programs)
  hash=$(digest <<<"$name ${*:2} $programs ${hash_at_start[$part]} ${versions-}")
  passes=$store/passed/$hash failures=$store/failed/$name$(search_size)
  local -x HOLDFAST_TEST_SEED=$HOLDFAST_TEST_SEED
  [[ -n $seed || ! -s $failures/seed ]] || HOLDFAST_TEST_SEED=$(<"$failures/seed")

  if [[ ! -e $failures/seed ]] && grep -qsx "${seed:-..*}" "$passes"; then
    record stored 0 0 "$1"
  elif step "$@"; then
    ! grep -qsx "$HOLDFAST_TEST_SEED" "$failures/seed" || rm "$failures/seed"
    # After an edit or a build, it is unknown which version the check has seen.
    [[ "$(hash_programs) $(hash_inputs)" != "$programs ${hash_at_start[$part]}" ]] ||
      echo "$HOLDFAST_TEST_SEED" >>"$passes"
  elif (( $? != 77 )); then
    rm -f "$passes"
    mkdir -p "$failures/$hash"
    echo "$HOLDFAST_TEST_SEED" >"$failures/seed"
    cp --backup=numbered "$store/$name.log" "$failures/$hash/seed-$HOLDFAST_TEST_SEED.log"
    echo "Failed with --seed $HOLDFAST_TEST_SEED: $part: $1 (logs in ${failures#"$root"/}/$hash)" >>"$run/notes"
    return
  fi
  [[ ! -d $failures/$hash ]] ||
    echo "Passed only at a repeat: $part: $1 (logs in ${failures#"$root"/}/$hash)" >>"$run/notes"
}

# Fails if a check has failed.
report() {
  local log line passed failed
  while read -r log; do
    printf '\n=== The end of %s\n' "${log#"$root"/}"
    tail -n 60 "$log"
  done <"$run/failed"
  printf '\n=== Results after %d minutes, with HOLDFAST_TEST_SEED=%s\n' $(( SECONDS / 60 )) "$HOLDFAST_TEST_SEED"
  printf '%15s %7s\n' time CPU
  sort --stable --key 6b,6 "$run/results"
  ! grep -q '^stored' "$run/results" || echo 'Stored checks have passed before. To run them again, pass a new --seed.'
  cat "$run/notes"
  passed=$(grep -cEv '^(FAILED|skipped)' "$run/results" || true)
  failed=$(grep -c '^FAILED' "$run/results" || true)
  # In the gate, a check that counts its tests counts as that many.
  while read -r line; do
    if [[ $line =~ ^ok\ ([0-9]+)\ passed, ]]; then
      passed=$(( passed - 1 + BASH_REMATCH[1] ))
    elif [[ $line =~ ^FAILED\ ([0-9]+)\ passed,\ ([1-9][0-9]*)\ failed$ ]]; then
      passed=$(( passed + BASH_REMATCH[1] ))
      failed=$(( failed - 1 + BASH_REMATCH[2] ))
    fi
  done <"$run/gate"
  echo "$passed passed, $failed failed"
  (( failed == 0 ))
}
