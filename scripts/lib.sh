# shellcheck shell=bash
# What the scripts of this folder share: packages, configuring, building. To be sourced by them,
# after they have set `usage`.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
readonly root
script=$(cd "$(dirname "$0")" && pwd)/$(basename "$0")
script=${script#"$root"/}
readonly script
# The linter checks what has changed since this commit, and the soak runs its program beside today's.
# shellcheck disable=SC2034  # Other scripts use it.
readonly last_release=df8818e6

say() { printf '%s\n' "$*" >&2; }
die() { say "$script: $*"; exit 1; }
# shellcheck disable=SC2154  # The script that sources this file sets it.
usage_error() { say "$script: $*"; say "$usage"; exit 64; }

# quietly COMMAND...: shows its output only if it fails, and then exits.
quietly() {
  local output
  output=$("$@" 2>&1) || { say "$output"; die "this command failed: $*"; }
}

# shellcheck source=dependencies.sh
source "$root/scripts/dependencies.sh"

# --- Building ---------------------------------------------------------------------------------
# PART is program (the program alone), package (Debian packages of it and of the libraries), bindings (the Node and
# Python packages), tests, folders of tests/ with a comma between them, bench or all. quick (the quick tests) and
# fuzz go with the configurations of these names.

# By default Ninja runs two compilers more than there are processors, which delays the largest unit.
export CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}

is_config() { [[ $1 =~ ^(release|portable|debug|asan|tsan|dev)$ ]]; }
is_folders() { [[ $1, =~ ^((core|net|config|jobs|scripts|basics|server|loops|in_memory|c|cli|sim),)+$ ]]; }
has_tests() { [[ $1 =~ ^(quick|tests|all)$ ]] || is_folders "$1"; }
has_bench() { [[ $1 =~ ^(bench|all)$ ]]; }
has_interop() { [[ $1 =~ ^(release|quick|debug|dev)$ && $2 =~ ^(tests|all)$ ]]; }  # CONFIG PART
has_bindings() { [[ $2 == bindings ]] || has_interop "$@"; }  # CONFIG PART
build_dir() { echo "$root/build/$1"; }
holdfast_version() { sed -n 's/^#define HOLDFAST_VERSION "\(.*\)"/\1/p' "$root/include/holdfast/version.h"; }
release_tag() { echo "v$(holdfast_version)"; }

# Prints the option with which clang uses the standard library of g++, wherever that is installed.
clang_library_option() { echo "--gcc-install-dir=$(dirname "$(g++ -print-libgcc-file-name)")"; }

# user_options COMPILER: what a test needs to compile a user's program.
user_options() { [[ $1 != *clang* ]] || clang_library_option; }

with_clang() { echo "-DCMAKE_CXX_COMPILER=clang++ -DCMAKE_CXX_FLAGS=$(clang_library_option)"; }

# options_for CONFIG
options_for() {
  local developer="-DCMAKE_BUILD_TYPE=Debug -DHOLDFAST_DEVELOPER=ON"
  case $1 in
    release) echo "-DCMAKE_BUILD_TYPE=Release" ;;
    quick) echo "-DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0" ;;
    portable) echo "-DCMAKE_BUILD_TYPE=Release -DHOLDFAST_PORTABLE=ON" ;;
    debug) echo "$developer" ;;
    # clang takes less than half of gcc's time. The reports need lines and functions, and no more.
    asan) echo "$developer -DHOLDFAST_SANITIZE=address -DCMAKE_CXX_FLAGS_DEBUG=-g1 $(with_clang)" ;;
    tsan) echo "$developer -DHOLDFAST_SANITIZE=thread -DCMAKE_CXX_FLAGS_DEBUG=-g1 $(with_clang)" ;;
    # From a compiler's cache may come what names the sources of another checkout.
    coverage) echo "-DCMAKE_BUILD_TYPE=Coverage -DHOLDFAST_DEVELOPER=ON -DHOLDFAST_SANITIZE=address" \
      "$(with_clang) -DCMAKE_CXX_COMPILER_LAUNCHER=" ;;
    # Each source alone, so that an edit recompiles little, and a missing include shows.
    dev) echo "$developer $(with_clang) -DHOLDFAST_UNITS=OFF" -DCMAKE_{EXE,SHARED}_LINKER_FLAGS=-fuse-ld=lld ;;
    lint) echo "$developer $(with_clang)" ;;
    fuzz) echo "$developer $(with_clang) -DHOLDFAST_SANITIZE=fuzzer -DHOLDFAST_BUILD_PROGRAM=OFF" ;;
    fuzz-asan) echo "$developer $(with_clang) -DHOLDFAST_SANITIZE=fuzzer-address -DHOLDFAST_BUILD_PROGRAM=OFF" ;;
  esac
}

# parts_for PART: what was asked for once stays in CMake's cache, so that building the program
# alone later does not throw the tests away.
parts_for() {
  ! has_tests "$1" || echo "-DHOLDFAST_BUILD_TESTS=ON"
  ! has_bench "$1" || echo "-DHOLDFAST_BUILD_BENCH=ON"
}

targets_for() {
  case $1 in
    program) echo holdfast_program ;;
    static) echo holdfast_static ;;
    package) echo holdfast_program holdfast_testing holdfast_c ;;
    bindings) echo holdfast_program ;;
    bench) echo holdfast_bench{,_data,_hiredis} holdfast_program ;;
    fuzz) echo holdfast_fuzz ;;
    tests|all) echo all ;;
    quick) echo {basics,cli,core,config,jobs}_test ;;
    *) echo "${1//,/_test }_test" ;;
  esac
}

# forget_other_dependencies DIR: CMake would ignore these variables once it has found a compiler and the libraries.
forget_other_dependencies() {
  local chosen=${CXX:+CXX=$CXX }${CMAKE_PREFIX_PATH:+CMAKE_PREFIX_PATH=$CMAKE_PREFIX_PATH }
  chosen+=${OPENSSL_ROOT_DIR:+OPENSSL_ROOT_DIR=$OPENSSL_ROOT_DIR}
  [[ $chosen != "$(cat "$1/chosen.txt" 2>/dev/null)" ]] || return 0
  if [[ -e $1/CMakeCache.txt ]]; then
    say "Configuring ${1#"$root/"} again, with ${chosen:-the default compiler and libraries}"
    rm -rf "$1/CMakeCache.txt" "$1/CMakeFiles"
  fi
  echo "$chosen" >"$1/chosen.txt"
}

# run_cmake DIR ARGUMENT...: shows its output only if it fails, and then exits.
run_cmake() {
  local log=$1/configure.log
  ! cmake "${@:2}" &>"$log" || return 0
  cat "$log" >&2
  say "$script: CMake could not configure ${1#"$root/"}"
  ! grep -qE 'Holdfast needs|CMake [0-9.]+ or higher is required' "$log" || offer_conda
  exit 1
}

# check_static_openssl DIR: without this check, the build would fail only at its last step.
check_static_openssl() {
  local archives archive
  IFS=';' read -ra archives <<<"$(sed -n 's/^HOLDFAST_STATIC_OPENSSL:INTERNAL=//p' "$1/CMakeCache.txt")"
  for archive in "${archives[@]}"; do
    [[ $archive == *.a && ! -e $archive ]] || continue
    say "$script: the Node and Python packages need a static OpenSSL, but $archive does not exist."
    say '  Build them in a Debian container, or set OPENSSL_ROOT_DIR to an OpenSSL that has static libraries.'
    say '  For Python, pip can also compile the package from a Git URL, with your shared OpenSSL (docs/install.md).'
    say '  The demo, the quick tests and scripts/build program do not need these packages.'
    exit 1
  done
}

check_node() {
  local version
  version=$(node --version)
  [[ $version =~ ^v([0-9]+) && ${BASH_REMATCH[1]} -ge 26 ]] ||
    die "this needs Node.js 26 or later, but node is $version. Install a newer one, for example from nodejs.org"
}

# configure CONFIG PART: installs what is missing, too.
configure() {
  local dir
  dir=$(build_dir "$1")
  # shellcheck disable=SC2046  # Packages and options are words.
  need $(packages_for "$1" "$2")
  mkdir -p "$dir"
  forget_other_dependencies "$dir"
  # shellcheck disable=SC2046
  run_cmake "$dir" -S "$root" -B "$dir" -G Ninja $(options_for "$1") $(parts_for "$2")
  ! has_bindings "$1" "$2" || check_static_openssl "$dir"
  ! has_bindings "$1" "$2" || check_node
  run_cmake "$dir" --build "$dir" --target holdfast_asio_version  # This refuses an old Asio.
}

# build CONFIG PART
build() {
  configure "$@"
  compile "$@"
}

# compile CONFIG PART: builds what has been configured.
compile() {
  local dir
  dir=$(build_dir "$1")
  # shellcheck disable=SC2046
  cmake --build "$dir" --target $(targets_for "$2") >&2 || die "the $1 build failed"
  ! has_bindings "$1" "$2" || make_bindings "$dir"
}

# make_bindings DIR: the npm tarball and the wheel, in DIR/bindings.
make_bindings() {
  cmake --build "$1" --target holdfast_c_bundled >&2 ||
    die 'the library of the Node and Python packages could not be built'
  rm -rf "$1/bindings"
  { "$root/scripts/package/native.sh" "$1" && "$root/scripts/package/npm.sh" "$1/bindings" "$1" &&
    make_wheel "$1/bindings" "$1/bindings/native"; } >&2 || die 'the Node and Python packages could not be made'
}

# make_wheel OUTPUT [NATIVE]
make_wheel() {
  "$root/scripts/package/readme.sh" python | /usr/bin/python3 -I "$root/lib/bindings/python/build_backend.py" "$@"
}

# make_packages CONFIG: Debian packages of what was built, in build/packages.
make_packages() {
  local packages=$root/build/packages
  rm -rf "$packages"
  cpack --config "$(build_dir "$1")/CPackConfig.cmake" -B "$packages" >"$(build_dir "$1")/cpack.log" 2>&1 || {
    cat "$(build_dir "$1")/cpack.log" >&2
    die "the packages could not be made"
  }
  rm -rf "$packages/_CPack_Packages"
}

# make_api_reference: the C++ API reference, in build/docs/html. Fails if a public declaration has no description, or if
# Doxygen warns. Its links to the manual lead to REPOSITORY_URL or, without it, to copies of the pages.
make_api_reference() {
  need doxygen python3
  rm -rf "$root/build/docs"
  mkdir -p "$root/build/docs"
  (cd "$root" && HOLDFAST_VERSION=$(holdfast_version) RELEASE_TAG=$(release_tag) \
    doxygen scripts/api_reference/Doxyfile) >&2 || die 'Doxygen failed'
  (cd "$root" && python3 -B -m scripts.api_reference.manual build/docs/html) || die 'the manual could not be copied'
  (cd "$root" && python3 -B -m scripts.api_reference.gaps build/docs) ||
    die 'fix the comments listed above. Each public declaration needs its own, whose first sentence is a summary'
}

# install_modules FROM TO: modules of Node into the folder TO, just as FROM's lock file names them.
install_modules() {
  ! cmp -s "$1/package-lock.json" "$2/installed.json" || return 0
  check_node
  mkdir -p "$2"
  cp "$1/package.json" "$1/package-lock.json" "$2"
  say "Installing modules of Node, for ${1#"$root/"}"
  npm ci --prefix "$2" --ignore-scripts --no-audit --no-fund --loglevel=error >&2 ||
    die "npm could not install the modules that ${1#"$root/"}/package-lock.json names"
  cp "$1/package-lock.json" "$2/installed.json"
}

# install_peers CONFIG: those that tests/interop runs.
install_peers() { install_modules "$root/tests/interop" "$(build_dir "$1")/interop"; }

# --- Building in a sysroot --------------------------------------------------------------------
# ARCHITECTURE is amd64 or arm64.

machine_of() { if [[ $1 == arm64 ]]; then echo aarch64; else echo x86_64; fi; }

# make_sysroot DIR ARCHITECTURE [PACKAGE...]: Holdfast's dependencies, and these packages.
make_sysroot() {
  unpack_packages "$1" "$2" install --download-only libc6-dev nlohmann-json3-dev \
    lib{asio,hiredis,absl,ssl,yaml-cpp,cli11,lua5.1-0}-dev "${@:3}" || return
  [[ $2 == arm64 ]] || return 0
  # No gcc 16 is packaged as a cross-compiler, but its libraries are, and clang can use them.
  micromamba create --yes --quiet --prefix "$1/opt/gcc" --override-channels --channel conda-forge --no-deps \
    lib{gcc,stdcxx}-devel_linux-aarch64=16 || return
  cp -a "$(gcc_of_sysroot "$1")"/libstdc++.so.6* "$1/usr/lib/aarch64-linux-gnu" || return
  # Debian's Abseil links libatomic, but uses nothing of it.
  ar rc "$(gcc_of_sysroot "$1")/libatomic.a"
}

# gcc_of_sysroot DIR: the directory of gcc's libraries in a sysroot for arm64.
gcc_of_sysroot() { echo "$1"/opt/gcc/lib/gcc/*/*; }

# cmake_for ARCHITECTURE SYSROOT CMAKE-ARGUMENT...: configures a build.
cmake_for() {
  local machine compiler=g++
  machine=$(machine_of "$1")
  [[ $1 == amd64 ]] || compiler="clang++;--target=$machine-linux-gnu;--gcc-install-dir=$(gcc_of_sysroot "$2")"
  # Without -B, the compiler prefers its own C library to that of the sysroot.
  cmake -G Ninja -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR="$machine" -DCMAKE_SYSROOT="$2" \
    -DCMAKE_CXX_COMPILER="$compiler" \
    -DCMAKE_CXX_FLAGS="-B'$2/usr/lib/$machine-linux-gnu' '-ffile-prefix-map=$root/='" \
    -DCMAKE_FIND_ROOT_PATH_MODE_{INCLUDE,LIBRARY,PACKAGE}=ONLY -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER "${@:3}"
}
