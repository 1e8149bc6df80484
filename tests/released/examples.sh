#!/usr/bin/env bash
set -euo pipefail
usage='Usage: tests/released/examples.sh COMMIT BUILD

Runs the C, C++, Node and Python examples of the last release with the libraries and packages of BUILD. COMMIT is the
hash of that release. BUILD is a directory such as build/release, after scripts/build. Exits with 77 if the host does
not permit namespaces.'
# shellcheck source=unpack.sh
source "$(dirname "$0")/unpack.sh"

[[ ${1:-} != --help ]] || { echo "$usage"; exit 0; }
(($# == 2)) || usage_error 'expected a commit and a build folder'
[[ -d $2/bindings ]] || die "$2 has no Node and Python packages. Run 'scripts/build release all'."
commit=$1
new=$(realpath -- "$2")
unpack "$commit"
old=$released/source

for variable in "${!HOLDFAST_@}"; do
  [[ $variable == HOLDFAST_TEST_* ]] || unset "$variable"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# `cmake --install` and the manual's test write into a build folder, so they get a stand-in for BUILD. It has the
# modules of Node in the versions for which the examples were written.
make_stand_in() {
  mkdir build
  install_modules "$old/tests/node" "$released/node"
  ln -s "$new"/{bin,bindings} "$released/node" build
  sed "s|file(WRITE \".*/|file(WRITE \"$work/build/|" "$new/cmake_install.cmake" >build/cmake_install.cmake
}

# The pages with C or C++ blocks. They name hosts, which the test provides in a network namespace.
run_manual() {
  local pages
  pages=$(cd "$old" && grep -rlxE '```(c|cpp)' README.md docs) || die "the manual of $commit has no C or C++ block"
  # shellcheck disable=SC2086  # Pages are words.
  "$old/tests/docs/run.py" "$work/build" --only $pages
}

# The release's test starts the C++ examples of the current folder, and competes for their locks.
# It uses private headers, so the test itself needs the old library.
build_cpp_test() {
  [[ ! -x $released/examples_test ]] || return 0
  [[ -x $released/bin/holdfast ]] || "$root/tests/released/build.sh" "$commit"
  printf '#include "%s"\n' "$old"/tests/support/*.cc "$old/tests/examples/examples_test.cc" >test.cc
  # shellcheck disable=SC2046  # Flags are words.
  quietly c++ test.cc -o "$released/examples_test.$$" -DHOLDFAST_EXAMPLES='"."' -I"$old"/{include,lib,tests} \
    -L"$released" $(pkg-config --cflags --libs "$released/holdfast.pc" gtest_main gmock)
  mv "$released/examples_test.$$" "$released/examples_test"
}

run_cpp() {
  quietly cmake --install build --prefix "$work/prefix"
  quietly cmake -S "$old/docs/examples/cpp" -B . -G Ninja -DCMAKE_PREFIX_PATH="$work/prefix"
  grep -qF "holdfast_DIR:PATH=$work/prefix/" CMakeCache.txt || die 'CMake chose another installation of Holdfast'
  quietly cmake --build .
  build_cpp_test
  timeout --foreground 600 ./unit_test --gtest_brief=1
  # The omitted test looks for the wording of a message, which a new version may change.
  timeout --foreground 600 "$released/examples_test" --gtest_brief=1 --gtest_filter=-CppExample.FirstLockSaysWhyItWaits
}

make_stand_in
run_cpp
"$old/tests/node/run" build docs
# The omitted test runs no example, and expects the package to have the version number of that release.
"$old/tests/python/run" "$new" -k 'test_docs and not manual_of_its_version'
run_manual
