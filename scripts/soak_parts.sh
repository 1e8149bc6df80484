# shellcheck shell=bash
# The parts of scripts/soak: part_NAME runs the checks of the part NAME. A default run must end within hours on two
# processors, so look at the column CPU of the results before you make a part longer.
# shellcheck disable=SC2154  # scripts/soak sets the options, and lib.sh sets root.

release=$(build_dir release)
bin=$release/bin
long_test=$root/tests/long/run

# size DEFAULT LONG: prints the one that applies to this run.
size() { if (( long )); then echo "$2"; else echo "$1"; fi; }

# one_test_in N: an argument for `ctest -I`, which selects every Nth test. The seed decides which.
one_test_in() { echo "$(( HOLDFAST_TEST_SEED % $1 + 1 )),,$1"; }

# run_ctest ARGUMENT...: on the release build. Only the server lane may call it, since ctest writes into that folder.
run_ctest() { ctest --test-dir "$release" --output-on-failure --no-tests=error "$@"; }

# --- Before the lanes start -------------------------------------------------------------------

needs_release_build() {
  is_chosen bursts tests bindings chaos restarts eviction servers fleet mutants simulator models package \
    "${waiting_lane[@]}" trust
}

can_cross_build() { has_apt && [[ $(os_release ID) == debian && $(uname -m) == x86_64 ]]; }

# The lanes must not install packages, because apt cannot run twice at once, and they cannot ask for a password.
# shellcheck disable=SC2046  # Packages are words.
install_packages_of_parts() {
  ! needs_release_build || need $(packages_for release all)
  ! is_chosen tests || need groff-base systemd
  ! is_chosen asan tsan fuzz || need $(packages_for asan tests)
  ! is_chosen lint || need $(packages_for lint all) shellcheck lua-check flake8 mypy nodejs npm clang-tidy
  ! is_chosen sources || need $(packages_for dev all)
  ! is_chosen package || need $(packages_for release package)
  ! is_chosen bench || need $(packages_for release bench) $(packages_for release bindings) valgrind strace
  if is_chosen arm64 && can_cross_build; then
    need cmake ninja-build g++-aarch64-linux-gnu qemu-user-static 'redis-server|valkey-server'
  fi
}

build_release() { part=release check build build release all; }

# --- The newest servers and compilers, from conda-forge ---------------------------------------

# install_newest PREFIX PACKAGE...: a new environment with the newest versions.
install_newest() {
  rm -rf "$1"
  in_turn micromamba micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "${@:2}"
}

# on_newest PACKAGE COMMAND...: runs the command with that server in HOLDFAST_TEST_SERVER.
on_newest() {
  local prefix=$root/build/servers/$1
  export HOLDFAST_TEST_SERVER=$prefix/bin/$1
  install_newest "$prefix" "$1" && "$HOLDFAST_TEST_SERVER" --version && "${@:2}"
}

# --- The server lane: tests with real servers, which keep the processors busy -----------------

part_bursts() {
  check '10,000 handovers' env HOLDFAST_TEST_NAMES=10000 "$bin/server_test" --gtest_filter='HandOverTest.ABurst*'
  check '10,000 repairs' env HOLDFAST_TEST_LOCKS=10000 "$bin/server_test" --gtest_filter='RepairManyTest.*'
  check '100,000 throttled names' env HOLDFAST_TEST_NAMES=100000 "$bin/server_test" --gtest_filter='ThrottleTest.*'
}

test_without_skips() {
  local promtool
  promtool=$(promtool_program) && PATH=$PATH:${promtool%/*} "$root/scripts/test" --all --no-skips "$@"
}

part_tests() {
  local without_repeats=()
  ! is_chosen bindings || without_repeats=(--exclude-regex '^(node|python)$')
  check 'all, none skipped' test_without_skips "${without_repeats[@]}"
  (( ! long )) || check 'the quick build' "$root/scripts/test"
}

test_bindings() {
  install_peers release && HOLDFAST_TEST_LONG=1 run_ctest --parallel 6 --label-regex '^(c|bindings)(-slow)?$'
}

part_bindings() { check 'C, Node and Python, with many locks' test_bindings; }

part_chaos() {
  local seconds=15 failovers
  [[ -z $minutes ]] || seconds=$(( minutes * 60 / 4 / 13 ))
  failovers=$(size 4 20)
  check '3 nodes' "$bin/chaos" nodes 3 "$seconds"
  check '5 nodes' "$bin/chaos" nodes 5 "$seconds"
  check 'clocks that are set' "$bin/chaos" nodes 3 "$seconds" --clock-steps
  check 'jobs and leaders' "$bin/chaos" jobs 3 "$seconds"
  check 'schedulers' "$bin/chaos" schedule 3 "$seconds"
  check 'readers and permits, 3 nodes' "$bin/chaos" shares 3 "$seconds"
  check 'readers and permits, 5 nodes' "$bin/chaos" shares 5 "$seconds"
  check 'cluster of 3 masters' "$bin/chaos" cluster 3 "$seconds"
  check 'cluster of 6 masters' "$bin/chaos" cluster 6 "$seconds"
  check 'master with 2 replicas' "$bin/chaos" replicas 3 "$seconds"
  check 'master with 4 replicas' "$bin/chaos" replicas 5 "$seconds"
  check 'changing logins, 1 node' "$bin/chaos" logins 1 "$seconds"
  check 'changing logins, 3 nodes' "$bin/chaos" logins 3 "$seconds"
  check "$failovers failovers with Sentinel" "$bin/chaos" sentinel "$failovers"
}

part_restarts() {
  HOLDFAST_TEST_ROLLS=5 check 'five rolling restarts' run_ctest --parallel 6 --tests-regex '^RollingRestartTest\.'
}

part_eviction() {
  local evict=("$long_test" eviction/evict) lru=(--policies volatile-lru allkeys-lru) some_policies=()
  (( long )) || some_policies=("${lru[@]}")
  check 'one server' "${evict[@]}" "$bin/holdfast"
  check 'three servers, a cluster and Sentinel' "${evict[@]}" "$bin/holdfast" --layouts three cluster sentinel \
    "${lru[@]}"
  if [[ -n ${HOLDFAST_TEST_OLD_PROGRAM:-} ]]; then
    check 'overlaps with the old program' "${evict[@]}" "$HOLDFAST_TEST_OLD_PROGRAM" --expect-overlaps
  fi
  if [[ -n ${HOLDFAST_TEST_PREVIOUS_PROGRAM:-} ]]; then
    check 'beside the previous version' "${evict[@]}" "$bin/holdfast" --old-program "$HOLDFAST_TEST_PREVIOUS_PROGRAM"
  fi
  has_program micromamba || { cannot_run 'micromamba is not installed'; return; }
  check 'the newest Redis' on_newest redis-server "${evict[@]}" "$bin/holdfast" "${some_policies[@]}"
  check 'the newest Valkey' on_newest valkey-server "${evict[@]}" "$bin/holdfast" "${some_policies[@]}"
}

part_servers() {
  local tests=(--parallel $(( 4 * $(nproc) )) --label-regex '^(scripts|server|cli)(-slow)?$'
    --exclude-regex '^(docs|package)$' -I "$(one_test_in "$(size 2 1)")")
  has_program micromamba || { cannot_run 'micromamba is not installed'; return; }
  check 'the newest Redis' on_newest redis-server run_ctest "${tests[@]}"
  check 'the newest Valkey' on_newest valkey-server run_ctest "${tests[@]}"
}

# sanitized_folders CONFIG: a PART of lib.sh. By default, the folders that .ci/run does not test with sanitizers.
sanitized_folders() {
  case $1 in
    asan) size server,cli tests ;;
    tsan) size server,cli net,server,c,cli ;;
  esac
}

# build_sanitized CONFIG
build_sanitized() { in_turn "$1" build "$1" "$(sanitized_folders "$1")"; }

# test_sanitized CONFIG
test_sanitized() {
  local folders only=()
  folders=$(sanitized_folders "$1")
  [[ $folders == tests ]] || only=(--only "$folders")
  in_turn "$1" "$root/scripts/test" "$1" "${only[@]}" -I "$(one_test_in "$(size 4 1)")"
}

part_asan() { check 'memory errors' test_sanitized asan; }

part_tsan() { check 'data races' test_sanitized tsan; }

part_fleet() {
  local some_fleets=()
  (( long )) || some_fleets=(--files many)
  check 'writes of 70 idle schedulers' "$long_test" schedulers/fleet "$bin/holdfast" writes
  check 'alerts with 300 schedulers' "$long_test" schedulers/fleet "$bin/holdfast" alerts "${some_fleets[@]}"
}

# --- The compiler lane: builds and searches ---------------------------------------------------

part_mutants() { compute 'all' "$bin/sim_mutants"; }

# By default, a search ends after a number of schedules. So it searches as far on a busy host as on an idle one.
part_simulator() {
  if [[ -z $minutes || -n $schedules ]]; then
    compute 'locks' "$bin/sim" --schedules "${schedules:-20000}"
  else
    check 'locks' "$bin/sim" --minutes $(( minutes / 2 - minutes / 8 ))
  fi
  if [[ -z $minutes ]]; then
    compute 'schedulers' "$bin/sim" --only jobs --schedules 1000
    compute 'Sentinel' "$bin/sim" --only sentinel --schedules 3000
    compute 'kept locks' "$bin/sim" --only kept --schedules 3000
    compute 'trusted failovers' "$bin/sim" --only trusted --schedules 3000
  else
    check 'schedulers' "$bin/sim" --only jobs --minutes $(( minutes / 8 ))
    check 'Sentinel' "$bin/sim" --only sentinel --minutes 2
    check 'kept locks' "$bin/sim" --only kept --minutes 2
    check 'trusted failovers' "$bin/sim" --only trusted --minutes 2
  fi
}

part_models() {
  compute 'tokens' "$bin/model_tokens" --large
  compute 'streams' "$bin/model_streams" --large
}

part_lint() {
  if (( long )); then
    compute 'all files' "$root/scripts/lint"
  else
    compute 'all scripts, and 5 C++ files' "$root/scripts/lint" --sample 5
  fi
}

# The usual builds compile several sources as one unit, which hides a missing include.
check_syntax_alone() {
  configure dev all
  jq --raw-output --arg lib "$root/lib/" '.[] | select(.file | startswith($lib)) | .command + " -fsyntax-only"' \
    "$(build_dir dev)/compile_commands.json" |
    xargs --delimiter '\n' --max-args 1 --max-procs "$CMAKE_BUILD_PARALLEL_LEVEL" sh -c
}

part_sources() {
  if (( long )); then
    compute 'each compiled alone' "$root/scripts/build" dev
  else
    compute 'those of lib, each alone' check_syntax_alone
  fi
}

# take_lock COMMAND...: this program takes a lock on three private servers, and is refused a second one of that name.
# The second call waits too, because an emulated program connects slowly on a busy host.
take_lock() (
  dir=$(mktemp -d) program=("$@")
  trap '"${program[@]}" nodes down --dir "$dir"; rm -rf "$dir"' EXIT
  nodes=$("$@" nodes up -N 3 --dir "$dir") && eval "$nodes" || exit
  # shellcheck disable=SC2016  # Expanded by the command.
  "$@" run -w 60s soak -- sh -c 'echo "held with the fence $HOLDFAST_FENCE"; "$@" run -w 20s -E 99 soak -- true
    [ $? = 99 ]' sh "$@"
)

# build_with_newest NAME 'PACKAGE...' OPTION...: libraries and program with this compiler and the newest dependencies.
build_with_newest() {
  local prefix=$root/build/toolchains/$1 dir=$root/build/toolchains/$1-build package packages
  read -ra packages <<<"$2"
  for package in $(packages_for release program) liblua5.1-0-dev; do
    [[ $package == g++ ]] || packages+=("$(field_of "$package" 4)")
  done
  rm -rf "$dir"
  install_newest "$prefix" "${packages[@]}" &&
    micromamba run --prefix "$prefix" cmake -S "$root" -B "$dir" -G Ninja -Werror=author \
      -DCMAKE_PREFIX_PATH="$prefix" -DHOLDFAST_DEVELOPER=ON -DCMAKE_CXX_FLAGS_DEBUG=-O0 "${@:3}" &&
    micromamba run --prefix "$prefix" cmake --build "$dir" -- -k 0
}

part_toolchains() {
  local gcc=$root/build/toolchains/gcc
  has_program micromamba || { cannot_run 'micromamba is not installed'; return; }
  # Some warnings of gcc come only from its optimizer.
  compute 'the newest gcc' build_with_newest gcc "$(field_of g++ 4)" -DCMAKE_BUILD_TYPE="$(size Debug Release)"
  check 'a lock with that build' take_lock micromamba run --prefix "$gcc" "$gcc-build/bin/holdfast"
  # Conda-forge's Abseil and yaml-cpp are built with libstdc++, so this program cannot be linked.
  compute 'the newest clang, with libc++' build_with_newest clang 'clangxx libcxx-devel' -DCMAKE_BUILD_TYPE=Debug \
    -DCMAKE_CXX_COMPILER=clang++ -DCMAKE_CXX_FLAGS=-stdlib=libc++ -DCMAKE_CXX_LINKER_LAUNCHER=true
}

# build_for_arm64 DIR SYSROOT TARGET
build_for_arm64() {
  [[ -d $2 ]] || make_sysroot "$2" arm64 lib{gtest,gmock,boost}-dev || return
  cmake_for arm64 "$2" -S "$root" -B "$1" -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DHOLDFAST_DEVELOPER=ON \
    -DHOLDFAST_BUILD_TESTS=ON && cmake --build "$1" --target "$3" -- -k 0
}

part_arm64() {
  local dir=$root/build/arm64 sysroot=$root/build/arm64-root
  local qemu=(qemu-aarch64-static -L "$sysroot")
  can_cross_build || { cannot_run 'the cross-build needs Debian on x86-64'; return; }
  compute 'build of the program' build_for_arm64 "$dir" "$sysroot" holdfast_program
  check 'a lock on real servers' take_lock "${qemu[@]}" "$dir/bin/holdfast"
  (( long )) || return 0
  compute "build of the core's tests" build_for_arm64 "$dir" "$sysroot" core_test
  compute 'tests of the core' "${qemu[@]}" "$dir/bin/core_test" --gtest_brief=1
}

part_fuzz() {
  local targets=("$root"/tests/fuzz/*_fuzz.cc) seconds=20
  [[ -z $minutes ]] || seconds=$(( minutes * 60 * $(nproc) / 4 / ${#targets[@]} ))
  compute 'build' build fuzz-asan fuzz
  check "$seconds s for each target" "$root/scripts/fuzz" --sanitize --runs 999999999 --seconds "$seconds"
}

part_package() {
  local environment=(env) pages=()
  # This part builds the library six times. A project that sets no build type takes this one, which does not optimize.
  (( long )) || environment+=(CMAKE_BUILD_TYPE=None) pages=(--only docs/advanced/building.md)
  check 'projects that contain the library' "${environment[@]}" "$root/tests/package/run" "$release" source
  is_root || sudo --non-interactive true 2>/dev/null || { cannot_run 'the installation needs root'; return; }
  check "the manual's installation" as_root "${environment[@]}" "$root/tests/docs/run.py" "$release" --builds \
    "${pages[@]}"
}

# --- The waiting lane: tests that need much time, and little of the processors ----------------

part_services() { check 'ten minutes of deploys' "$long_test" schedulers/services "$bin/holdfast"; }

part_kept() {
  check 'a lock for ten minutes' "$long_test" kept/lifetime "$bin/holdfast" survival
  check 'a throttle on five hosts' "$long_test" kept/lifetime "$bin/holdfast" throttle --keep-for 1
  check '1,000 locks with a distant server' "$long_test" kept/calls "$bin/holdfast" spread
}

part_failovers() {
  local count
  count=$(size 3 10)
  check "$count of a managed service" env HOLDFAST_TEST_FAILOVERS="$count" \
    "$bin/cli_test" --gtest_filter='ManagedFailoverTest.*'
}

# --- Alone ------------------------------------------------------------------------------------

part_trust() {
  local trusted=("$long_test" failover/trusted "$bin/holdfast") old=() server
  [[ -z ${HOLDFAST_TEST_OLD_PROGRAM:-} ]] || old=(--old-program "$HOLDFAST_TEST_OLD_PROGRAM")
  check '20 planned and trusted' "${trusted[@]}" planned --strict
  check '20 that lose a lock' "${trusted[@]}" lossy --strict
  check 'what trust must not shorten' "${trusted[@]}" limits "${old[@]}"
  has_program micromamba || { cannot_run 'micromamba is not installed'; return; }
  for server in redis-server valkey-server; do
    check "20 planned and trusted, on the newest $server" on_newest "$server" "${trusted[@]}" planned --strict
  done
}

part_bench() { check 'bounds' "$root/scripts/bench" --check; }
