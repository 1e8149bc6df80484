# shellcheck shell=bash
# The list of all checks, for scripts/check: part_NAME runs the checks of the part NAME. The gate should end within 20
# minutes on two processors, and the soak within hours. Look at the column CPU of the results before you add to either.
# shellcheck disable=SC2154,SC2034  # It shares variables with scripts/check and lib.sh.

# Each lane runs its parts in this order. Lanes run side by side, so that the processors have work while tests wait. The
# idle lane measures times, so it comes last.
#
# A change of a part's inputs repeats its checks. An input is one of these:
#   bin/NAME  a program of the release build
#   a path    files, as Git selects them; comments in C++ files do not count
#   .         all files, with their comments
# A part that makes a build of its own names the sources, because its programs would change with their line numbers.
product=(CMakeLists.txt scripts/cmake lib include)
library=("${product[@]}" :!lib/cli :!lib/bindings)
test_sources=(tests/CMakeLists.txt tests/{support,core,sim})
ctest_lists=(tests/{CMakeLists,slow,skips}.txt scripts/test)
read_by_cli_test=(tests/cli docs scripts/{completion,reference.py})
old_program=(tests/released/{build,unpack}.sh)

#      part       tier   lane     inputs
define format     gate   linter
define lint       gate   linter
define demo       gate   tester
define quick      gate   tester
define tests      gate   tester
define bursts     soak   server   bin/server_test
define library    soak   server   bin/{core,config,jobs,net,scripts,basics,server,loops,in_memory,sim}_test \
                                  "${ctest_lists[@]}" tests/config/files docs/internals/transcripts
define program    soak   server   .
define bindings   soak   server   "${product[@]}" "${ctest_lists[@]}" bin/c_test tests/{c,node,python,fakes,interop} \
                                  scripts/package README.md docs
define examples   soak   server   "${product[@]}" tests/released scripts/package
define scenarios  soak   server   bin/holdfast "${ctest_lists[@]}" tests/long
define chaos      soak   server   bin/{chaos,chaos_clock.so,holdfast} "${old_program[@]}"
define restarts   soak   server   bin/{server_test,cli_test,holdfast} "${ctest_lists[@]}"
define eviction   soak   server   bin/holdfast tests/long "${old_program[@]}"
define servers    soak   server   bin/{scripts,basics,server,cli}_test bin/holdfast "${ctest_lists[@]}" \
                                  "${read_by_cli_test[@]}" tests/long
define asan       soak   server   "${product[@]}" "${read_by_cli_test[@]}" tests scripts/test
define tsan       soak   server   "${product[@]}" "${read_by_cli_test[@]}" tests scripts/{test,tsan.suppressions}
# In another lane, its 300 schedulers and the chaos tests would starve each other.
define fleet      soak   server   bin/holdfast tests/long
define mutants    soak   compiler bin/sim_mutants tests/sim/mutants/seeds.txt
define coverage   soak   compiler "${library[@]}" "${test_sources[@]}" docs/internals/transcripts scripts/coverage*
define analyzer   soak   compiler .
define package    builds compiler .
define toolchains builds compiler "${product[@]}"
define boost      builds compiler "${library[@]}" tests/{loops,support}
define conda      builds compiler .
define arm64      builds compiler "${product[@]}" "${test_sources[@]}" docs/internals/transcripts
# This lane ends last, so it ends with parts that use all processors.
define fuzz       soak   compiler "${library[@]}" tests/{fuzz,support,core/separate.h} scripts/fuzz
define sources    soak   compiler "${product[@]}" tests bench docs/examples
define simulator  soak   compiler bin/sim
define services   soak   waiting  bin/holdfast tests/long "${old_program[@]}"
define kept       soak   waiting  bin/holdfast tests/long "${old_program[@]}"
define failovers  soak   waiting  bin/{cli_test,holdfast} docs/examples/config
define trust      soak   idle     bin/holdfast tests/long "${old_program[@]}"
define accuracy   soak   idle     bin/holdfast tests/long
define crowd      soak   idle     bin/beast_service tests/long
define bench      soak   idle     "${product[@]}" tests/support bench docs/examples/cpp scripts/{bench,package}

release=$(build_dir release)
bin=$release/bin
long_test=$root/tests/long/run

# size DEFAULT LONG: prints the one that applies to this run.
size() { if (( long )); then echo "$2"; else echo "$1"; fi; }

# compute TITLE COMMAND...: a check that has no timeouts, and so can leave the processors to the other lanes.
compute() { check "$1" nicely 19 "${@:2}"; }

# cannot_run REASON
cannot_run() { step "not run, because $1" false || true; }

# one_test_in N CTEST-COMMAND...: runs every Nth test. The seed decides which.
one_test_in() { "${@:2}" -I "$(( HOLDFAST_TEST_SEED % $1 + 1 )),,$1"; }

# run_ctest ARGUMENT...: on the release build. Only the server lane may call it, since ctest writes into that folder.
run_ctest() { ctest --test-dir "$release" --output-on-failure --no-tests=error "$@"; }

# --- Before the lanes start -------------------------------------------------------------------

# These parts use more of the release build than the programs among their inputs.
needs_whole_release_build() { is_chosen program bindings examples package boost; }

needs_release_build() { needs_whole_release_build || [[ -n $(chosen_programs) ]]; }

can_cross_build() { has_apt && [[ $(os_release ID) == debian && $(uname -m) == x86_64 ]]; }

# The lanes must not install packages, because apt cannot run twice at once, and they cannot ask for a password.
# shellcheck disable=SC2046  # Packages are words.
install_packages_of_parts() {
  ! needs_release_build || need $(packages_for release all)
  ! is_chosen format || need clang-format-22 black ca-certificates nodejs npm
  ! is_chosen tests || need $(packages_for quick tests)
  ! is_chosen demo || need $(packages_for quick program)
  ! is_chosen quick || need $(packages_for quick quick)
  if is_chosen library program bindings || { (( no_skips )) && is_chosen quick tests; }; then
    need groff-base iproute2 systemd
  fi
  ! is_chosen coverage asan tsan fuzz || need $(packages_for asan tests)
  ! is_chosen lint analyzer ||
    need $(packages_for lint all) shellcheck lua-check flake8 mypy ca-certificates nodejs npm clang-tidy-22
  ! is_chosen lint || need doxygen
  ! is_chosen sources || need $(packages_for dev all)
  ! is_chosen package || need $(packages_for release package) python3-venv
  ! is_chosen bench || need $(packages_for release bench) $(packages_for release bindings) valgrind strace
  ! is_chosen boost || need clang-22 libclang-rt-22-dev
  ! is_chosen conda || need python3 tzdata
  if is_chosen arm64 && can_cross_build; then
    need cmake ninja-build clang-22 binutils-aarch64-linux-gnu qemu-user-static 'redis-server|valkey-server'
  fi
}

# shellcheck disable=SC2046  # The programs are words.
build_chosen_programs() { configure release tests && cmake --build "$release" --target $(chosen_programs); }

build_release() {
  if needs_whole_release_build; then
    part=release step build build release all || true
  elif needs_release_build; then
    part=release step build build_chosen_programs || true
  fi
}

# build_ahead CONFIG: uses the processors while the parts before that of CONFIG wait for servers.
build_ahead() {
  ! is_chosen "$1" ||
    part=$1 step build nicely 19 in_turn "$1" build "$1" "$sanitized_in_full,$sanitized_in_part" || true
}

build_ahead_of_soak() {
  build_ahead asan
  build_ahead tsan
}

# --- The gate: one build with assertions, and the linters while its tests wait ----------------

# The cache of scripts/lint does not notice new system headers.
lint_afresh() { rm -rf "$(build_dir lint)/checked" && scripts/lint "$@"; }

# test_without_skips ARGUMENT...: scripts/test, with the programs that optional tests need.
test_without_skips() {
  local promtool
  promtool=$(promtool_program) && PATH=$PATH:${promtool%/*} scripts/test --no-skips "$@"
}

# run_tests ARGUMENT...: scripts/test, which follows the option --no-skips.
run_tests() { if (( no_skips )); then test_without_skips "$@"; else scripts/test "$@"; fi; }

part_format() { check 'all languages' scripts/format --check; }
part_lint() {
  check 'the C++ API reference' scripts/build docs
  check 'scripts, and changed C++' nicely 19 lint_afresh "${linted[@]}"
}
part_demo() { check 'on five servers' scripts/demo; }
part_quick() { if (( no_skips )); then check 'none skipped' run_tests; else check 'as in the README' scripts/test; fi; }
part_tests() { check 'all others that are not slow' run_tests --gate; }

# --- The last release -------------------------------------------------------------------------

# with_release COMMAND...: builds that program, and runs the command with it in HOLDFAST_TEST_OLD_PROGRAM.
with_release() {
  in_turn released nicely 19 tests/released/build.sh "$last_release" &&
    HOLDFAST_TEST_OLD_PROGRAM=$root/build/released/$last_release/bin/holdfast "$@"
}

# with_old_option COMMAND...: for a test that takes that program as an option.
with_old_option() { "$@" --old-program "$HOLDFAST_TEST_OLD_PROGRAM"; }

# check_mixed TITLE COMMAND...
check_mixed() { check "$1, beside the release $last_release" with_release "${@:2}"; }

# --- The newest servers and compilers, from conda-forge ---------------------------------------

# install_newest PREFIX PACKAGE...: a new environment with the newest versions.
install_newest() {
  has_program micromamba || die 'this check needs micromamba, which is not installed'
  rm -rf "$1"
  in_turn micromamba micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "${@:2}"
}

# check_on_newest_servers TITLE COMMAND...: once with Redis and once with Valkey in HOLDFAST_TEST_SERVER.
check_on_newest_servers() {
  local server prefix versions
  for server in redis-server valkey-server; do
    prefix=$root/build/servers/$server
    step "installing $server" install_newest "$prefix" "$server" || continue
    versions=$("$prefix/bin/$server" --version | cut -d ' ' -f 1-3)
    check "$1, on $versions" on_server "$prefix/bin/$server" "${@:2}"
  done
}

on_server() { HOLDFAST_TEST_SERVER=$1 "${@:2}"; }

# --- The server lane: tests with real servers, which keep the processors busy -----------------

part_bursts() {
  check '10,000 handovers' env HOLDFAST_TEST_NAMES=10000 "$bin/server_test" --gtest_filter='HandOverTest.ABurst*'
  check '10,000 repairs' env HOLDFAST_TEST_LOCKS=10000 "$bin/server_test" --gtest_filter='RepairManyTest.*'
  check '100,000 throttled names' env HOLDFAST_TEST_NAMES=100000 "$bin/server_test" --gtest_filter='ThrottleTest.*'
}

# The next two parts, `scenarios` and `bindings` share the tests of ctest, and run them on the release build.
library_folders=core,config,jobs,net,scripts,basics,server,loops,in_memory,sim

part_library() { check 'with the slow tests' test_without_skips --only "$library_folders"; }

part_program() {
  check 'with the slow tests, the manual and the installation' \
    test_without_skips --all --label-exclude "^(${library_folders//,/|}|fuzz|c|bindings|long)(-slow)?\$"
}

part_scenarios() { check 'of kept locks and trusted failovers' run_ctest --parallel 6 --label-regex '^long-slow$'; }

part_examples() {
  check "of the release $last_release" with_release tests/released/examples.sh "$last_release" "$release"
}

part_bindings() {
  HOLDFAST_TEST_LONG=1 check 'C, Node and Python, with many locks' \
    test_without_skips --all --parallel 6 --label-regex '^(c|bindings)(-slow)?$'
}

part_chaos() {
  local seconds=15 failovers
  [[ -z $minutes ]] || seconds=$(( minutes * 60 / 4 / 15 ))
  failovers=$(size 5 20)
  check '3 nodes' "$bin/chaos" nodes 3 "$seconds"
  check '5 nodes' "$bin/chaos" nodes 5 "$seconds"
  check 'clocks that are set' "$bin/chaos" nodes 3 "$seconds" --clock-steps
  check 'jobs and leaders' "$bin/chaos" jobs 3 "$seconds"
  check 'schedulers' "$bin/chaos" schedule 3 "$seconds"
  check_mixed 'schedulers' "$bin/chaos" schedule 3 "$seconds"
  check 'readers and permits, 3 nodes' "$bin/chaos" shares 3 "$seconds"
  check 'readers and permits, 5 nodes' "$bin/chaos" shares 5 "$seconds"
  check 'cluster of 3 masters' "$bin/chaos" cluster 3 "$seconds"
  check 'cluster of 6 masters' "$bin/chaos" cluster 6 "$seconds"
  check 'master with 2 replicas' "$bin/chaos" replicas 3 "$seconds"
  check 'master with 4 replicas' "$bin/chaos" replicas 5 "$seconds"
  check 'master that is cut off from its replica' "$bin/chaos" partition 2 "$seconds"
  check 'changing logins, 1 node' "$bin/chaos" logins 1 "$seconds"
  check 'changing logins, 3 nodes' "$bin/chaos" logins 3 "$seconds"
  check "$failovers failovers with Sentinel" "$bin/chaos" sentinel "$failovers"
  check 'Sentinel and min-replicas-to-write' "$bin/chaos" sentinel "$(size 2 8)" --min-replicas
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
  check 'overlaps with a plain lock' "${evict[@]}" "$bin/holdfast" --expect-overlaps
  check_mixed 'one server' with_old_option "${evict[@]}" "$bin/holdfast"
  check_on_newest_servers 'one server' "${evict[@]}" "$bin/holdfast" "${some_policies[@]}"
}

part_servers() {
  check_on_newest_servers 'tests' one_test_in "$(size 2 1)" run_ctest --parallel $(( 4 * $(nproc) )) \
    --label-regex '^(scripts|basics|server|cli)(-slow)?$'
  local refusals=(run_ctest --parallel 6 --tests-regex '^(ServerRefusalTest|LargeReplyTest|UnfitServers)\.')
  local prefix=$root/build/servers
  check_on_newest_servers 'refusals' "${refusals[@]}"
  step 'installing Redis 6.2' install_newest "$prefix/redis-6" redis-server=6.2 &&
    check 'refusals, on Redis 6.2' on_server "$prefix/redis-6/bin/redis-server" "${refusals[@]}"
  step 'installing Kvrocks' install_newest "$prefix/kvrocks" kvrocks &&
    check 'a counter on Kvrocks' "$long_test" kvrocks/counter "$bin/holdfast" "$prefix/kvrocks/bin/kvrocks"
}

# Under sanitizers, the folders with few servers run in full. Of the others, each run takes a sample.
sanitized_in_full=net,config,jobs,basics,c,loops
sanitized_in_part=server,cli

# test_sanitized CONFIG ARGUMENT...
test_sanitized() { in_turn "$1" scripts/test "$@"; }

# check_sanitized CONFIG TITLE
check_sanitized() {
  check "$2, with few servers" test_sanitized "$1" --only "$sanitized_in_full"
  check "$2, in the library and the program" one_test_in "$(size 4 1)" test_sanitized "$1" --only "$sanitized_in_part"
}

part_asan() {
  check_sanitized asan 'memory errors'
  (( ! long )) || check 'memory errors, in all other tests' \
    test_sanitized asan --label-exclude "^(${sanitized_in_full//,/|}|${sanitized_in_part//,/|})(-slow)?\$"
}

part_tsan() { check_sanitized tsan 'data races'; }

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
    compute 'replica watch' "$bin/sim" --only replicas --schedules 3000
    compute 'kept locks' "$bin/sim" --only kept --schedules 3000
    compute 'trusted failovers' "$bin/sim" --only trusted --schedules 3000
    compute 'wrong clocks' "$bin/sim" --only clocks --schedules 3000
    compute 'recovering callers' "$bin/sim" --only recovery --schedules 3000
    compute 'recovering schedulers' "$bin/sim" --only scheduled-recovery --schedules 1000
  else
    check 'schedulers' "$bin/sim" --only jobs --minutes $(( minutes / 8 ))
    check 'Sentinel' "$bin/sim" --only sentinel --minutes 2
    check 'replica watch' "$bin/sim" --only replicas --minutes 2
    check 'kept locks' "$bin/sim" --only kept --minutes 2
    check 'trusted failovers' "$bin/sim" --only trusted --minutes 2
    check 'wrong clocks' "$bin/sim" --only clocks --minutes 2
    check 'recovering callers' "$bin/sim" --only recovery --minutes 2
    check 'recovering schedulers' "$bin/sim" --only scheduled-recovery --minutes 2
  fi
}

part_coverage() { compute 'the core, with sanitizers' scripts/coverage --check; }

part_analyzer() {
  if (( long )); then
    compute 'all files' lint_afresh --analyzer
  else
    compute 'files changed since the last release' lint_afresh --analyzer --due
  fi
}

# The usual builds compile several sources as one unit, which hides a missing include.
check_syntax_alone() {
  configure dev all
  jq --raw-output --arg lib "$root/lib/" \
    '.[] | select(.file | startswith($lib)) | .command | sub(" -c "; " -fsyntax-only ")' \
    "$(build_dir dev)/compile_commands.json" |
    xargs --delimiter '\n' --max-args 1 --max-procs "$CMAKE_BUILD_PARALLEL_LEVEL" sh -c
}

part_sources() {
  if (( long )); then
    compute 'each compiled alone' scripts/build dev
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

# check_toolchain NAME PACKAGE...: runs try_NAME with the newest versions of these packages and of the dependencies.
check_toolchain() {
  local prefix=$root/build/toolchains/$1 package packages=("${@:2}") versions
  for package in $(packages_for release program) liblua5.1-0-dev; do
    [[ $package == g++ ]] || packages+=("$(field_of "$package" "$conda_column")")
  done
  step "installing $1" install_newest "$prefix" "${packages[@]}" || return 0
  versions=$(ls "$prefix/conda-meta")
  check "the newest $1" "try_$1" "$prefix"
}

# build_with_toolchain PREFIX OPTION...: the libraries and the program, in PREFIX-build.
build_with_toolchain() {
  rm -rf "$1-build"
  micromamba run --prefix "$1" cmake -S "$root" -B "$1-build" -G Ninja -Werror=author \
    -DCMAKE_PREFIX_PATH="$1" -DHOLDFAST_DEVELOPER=ON -DCMAKE_CXX_FLAGS_DEBUG=-O0 "${@:2}" &&
    nice -n 19 micromamba run --prefix "$1" cmake --build "$1-build" -- -k 0
}

try_gcc() {
  # Some warnings of gcc come only from its optimizer.
  build_with_toolchain "$1" -DCMAKE_BUILD_TYPE="$(size Debug Release)" &&
    take_lock micromamba run --prefix "$1" "$1-build/bin/holdfast"
}

try_clang() {
  # Conda-forge's Abseil and yaml-cpp are built with libstdc++, so this program cannot be linked.
  build_with_toolchain "$1" -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_COMPILER=clang++ -DCMAKE_CXX_FLAGS=-stdlib=libc++ \
    -DCMAKE_CXX_LINKER_LAUNCHER=true
}

part_toolchains() {
  check_toolchain gcc "$(field_of g++ "$conda_column")"
  check_toolchain clang clangxx libcxx-devel
}

# check_boost TITLE INCLUDE-DIRECTORY COMPILER...
check_boost() {
  local compiler versions
  versions=$(grep 'define BOOST_VERSION' "$2/boost/version.hpp")
  for compiler in "${@:3}"; do
    check "$1, with $compiler" "$root/tests/loops/with_boost" "$release" "$compiler" "$2"
  done
}

part_boost() {
  local prefix=$root/build/boost
  step 'installing the newest' install_newest "$prefix/newest" --no-deps libboost-headers &&
    check_boost 'the newest' "$prefix/newest/include" g++ clang++
  step 'installing the oldest' install_newest "$prefix/oldest" --no-deps boost-cpp=1.77 &&
    check_boost 'the oldest' "$prefix/oldest/include" g++
  check_boost "the system's" /usr/include g++
}

# enter_copy NAME: changes to a new copy of the working tree, in which the scripts make builds of their own.
enter_copy() {
  local copy=$root/build/copies/$1
  rm -rf "$copy" && mkdir -p "$copy" || return
  git ls-files -z --cached --others --exclude-standard |
    tar --create --null --files-from - --ignore-failed-read | tar --extract --directory "$copy" && cd "$copy" || return
}

# test_with_conda PREFIX
test_with_conda() {
  local activated=(micromamba run --prefix "$1")
  enter_copy conda && "${activated[@]}" scripts/demo && "${activated[@]}" scripts/test &&
    "${activated[@]}" tests/package/guide build/quick
}

part_conda() {
  local prefix=$root/build/toolchains/conda versions
  # shellcheck disable=SC2046  # Packages are words.
  step 'installing the environment' install_newest "$prefix" $(conda_packages) || return 0
  versions=$(ls "$prefix/conda-meta")
  check "the README's commands, and the C++ guide" test_with_conda "$prefix"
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
  step 'build of the program' nicely 19 build_for_arm64 "$dir" "$sysroot" holdfast_program || return 0
  check 'a lock on real servers' take_lock "${qemu[@]}" "$dir/bin/holdfast"
  (( long )) || return 0
  step "build of the core's tests" nicely 19 build_for_arm64 "$dir" "$sysroot" core_test || return 0
  compute 'tests of the core' "${qemu[@]}" "$dir/bin/core_test" --gtest_brief=1
}

# fuzz_for SECONDS
fuzz_for() { (nicely 19 build fuzz-asan fuzz) && scripts/fuzz --sanitize --runs 999999999 --seconds "$1"; }

part_fuzz() {
  local targets=("$root"/tests/fuzz/*_fuzz.cc) seconds=20
  [[ -z $minutes ]] || seconds=$(( minutes * 60 * $(nproc) / 4 / ${#targets[@]} ))
  check "$seconds s for each target" fuzz_for "$seconds"
}

# beside_newest_libraries [ENVIRONMENT...]: each library has its own prefix, so that a project can find one alone.
beside_newest_libraries() {
  local other=$root/build/other-libraries
  install_newest "$other/hiredis" --no-deps libhiredis && install_newest "$other/asio" --no-deps asio &&
    "$@" "$root/tests/package/beside" "$release" "$other"
}

part_package() {
  local environment=(env) versions tool
  versions=$(git rev-parse 'HEAD^{tree}')  # Some of these builds clone the repository.
  # This part builds the library nine times. A project that sets no build type takes this one, which does not optimize.
  (( long )) || environment+=(CMAKE_BUILD_TYPE=None)
  check 'projects that contain the library' "${environment[@]}" "$root/tests/package/run" "$release" source
  check 'the C++ guide, and the newest hiredis and Asio' beside_newest_libraries "${environment[@]}"
  for tool in conan vcpkg buildah; do
    may_skip=1 check "the recipe for $tool" "${environment[@]}" "$root/tests/package/manager" "$release" "$tool"
  done
  is_root || sudo --non-interactive true 2>/dev/null || { cannot_run 'the installation needs root'; return; }
  check "the manual's installation" as_root "${environment[@]}" "$root/tests/docs/run.py" "$release" --builds
}

# --- The waiting lane: tests that need much time, and little of the processors ----------------

part_services() { check_mixed 'ten minutes of deploys' "$long_test" schedulers/services "$bin/holdfast"; }

part_kept() {
  check_mixed 'a lock for ten minutes' "$long_test" kept/lifetime "$bin/holdfast" survival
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
  local trusted=("$long_test" failover/trusted "$bin/holdfast")
  check '20 planned and trusted' "${trusted[@]}" planned --strict
  check '20 that lose a lock' "${trusted[@]}" lossy --strict
  check_mixed 'what trust must not shorten' with_old_option "${trusted[@]}" limits --strict
  check_on_newest_servers '20 planned and trusted' "${trusted[@]}" planned --strict
}

part_accuracy() {
  check 'cycles and rates of holdfast bench' "$long_test" benchmark/workloads "$bin/holdfast" cycles
  check 'its shared connections' "$long_test" benchmark/workloads "$bin/holdfast" connections
  check 'its outages' "$long_test" failover/benchmark_outages "$bin/holdfast"
}

part_crowd() { check 'a busy lock in the Beast example' "$long_test" loops/crowd "$bin/beast_service"; }

part_bench() { check 'bounds' scripts/bench --check; }
