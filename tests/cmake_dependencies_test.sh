#!/usr/bin/env bash
# Which copies of the dependencies CMake takes, and which it refuses. Stand-ins play the old versions.
set -euo pipefail
project=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"

fail() { echo "$1"; cat log; exit 1; }

# write FILE LINE...
write() { mkdir -p "$(dirname "$1")" && printf '%s\n' "${@:2}" >"$1"; }

# configure SOURCE OPTION...: also runs the check of Asio. The log is one line, because CMake wraps its messages.
configure() {
  rm -rf build
  { cmake -S "$1" -B build -G Ninja "${@:2}" && ninja -C build holdfast_asio_version; } 2>&1 | tr -s '\n ' ' ' >log
}

# expect_refusal PATTERN OPTION...
expect_refusal() {
  ! configure "$project" "${@:2}" || fail "CMake accepts ${*:2}"
  grep -q "Holdfast needs $1.*conda-forge" log || fail "with ${*:2}, the message does not match '$1'"
}

# expect_chosen VARIABLE PATH
expect_chosen() { grep -qx "$1:.*=$2" build/CMakeCache.txt || fail "$1 is not $2"; }

expect_refusal 'Abseil 20220623 or later, but CMake did not find it.*libabsl-dev' -DCMAKE_DISABLE_FIND_PACKAGE_absl=ON
write absl/abslConfig.cmake 'add_library(absl::status INTERFACE IMPORTED)' 'set(absl_VERSION 20210324)'
expect_refusal 'Abseil 20220623 or later, but .*20210324' -Dabsl_DIR="$folder/absl"
write asio/asio/version.hpp '#define ASIO_VERSION 101801'
expect_refusal 'Asio 1.19 or later, but .*1.18.1' -DASIO_INCLUDE_DIR="$folder/asio"
write ssl/openssl/opensslv.h '# define OPENSSL_VERSION_NUMBER  0x1010117fL' \
  '# define OPENSSL_VERSION_TEXT    "OpenSSL 1.1.1w  11 Sep 2023"'
expect_refusal 'OpenSSL 3.0 or later, but .*1.1.1' -DOPENSSL_INCLUDE_DIR="$folder/ssl"
write json/nlohmann_jsonConfig.cmake 'set(nlohmann_json_VERSION 3.7.3)'
expect_refusal 'nlohmann-json 3.9 or later.*3.7.3' -Dnlohmann_json_DIR="$folder/json"
write old-library/version
expect_refusal 'a standard library for C++23.*--gcc-install-dir' -DCMAKE_CXX_FLAGS="-I$folder/old-library"

# The compiler finds another Asio before the old one.
write new-asio/asio/version.hpp '#define ASIO_VERSION 200000'
configure "$project" -DCMAKE_CXX_FLAGS="-I$folder/new-asio -isystem $folder/asio" -DASIO_INCLUDE_DIR="$folder/asio" ||
  fail 'a newer Asio is refused'

configure "$project" -DHOLDFAST_LUA_INCLUDE_DIR= || fail 'CMake fails without Lua'
grep -q 'holdfast::testing is not built' log || fail 'CMake does not say that Lua is missing'

# An Abseil that was built from source has only static libraries.
# shellcheck disable=SC2016  # The variables are CMake's.
write static-absl/abslConfig.cmake "include($(sed -n 's/^absl_DIR:PATH=//p' build/CMakeCache.txt)/abslConfig.cmake)" \
  'get_directory_property(targets IMPORTED_TARGETS)' 'list(FILTER targets INCLUDE REGEX ^absl::)' \
  'set_target_properties(${targets} PROPERTIES IMPORTED_LOCATION_NONE /absl.a IMPORTED_LOCATION_RELEASE /absl.a)'
configure "$project" -Dabsl_DIR="$folder/static-absl" || fail 'a static Abseil is refused'
ninja -C build -t commands -s lib/bindings/c/libholdfast_c.so.1 >log
grep -q ' /absl.a' log || fail 'the C library lacks a static Abseil'

# A prefix whose libraries have less common names than those of the system, and one with another Lua.
write own/include/hiredis/read.h
write own/include/lua.h '#define LUA_VERSION_NUM 501'
write own/lib/libhiredisd.a
write own/lib/liblua.so
write newer/include/lua.h '#define LUA_VERSION_NUM 504'
write newer/lib/liblua.so
configure "$project" -DCMAKE_{PREFIX,FIND_ROOT}_PATH="$folder/newer" || fail 'another Lua is refused'
grep -q '^HOLDFAST_LUA_LIBRARY:.*=/' build/CMakeCache.txt || fail 'another Lua hides Lua 5.1'
! grep "^HOLDFAST_LUA_.*=$folder/newer" build/CMakeCache.txt || fail 'Lua 5.4 is taken for Lua 5.1'
configure "$project" -DCMAKE_PREFIX_PATH="$folder/own" || fail 'the prefix is refused'
expect_chosen HIREDIS_LIBRARY "$folder/own/lib/libhiredisd.a"
expect_chosen HOLDFAST_LUA_INCLUDE_DIR "$folder/own/include"
expect_chosen HOLDFAST_LUA_LIBRARY "$folder/own/lib/liblua.so"

write modules/FindOpenSSL.cmake 'set(OPENSSL_FOUND TRUE)' 'add_library(OpenSSL::SSL INTERFACE IMPORTED)' \
  'add_library(OpenSSL::Crypto INTERFACE IMPORTED)'
configure "$project" -DCMAKE_MODULE_PATH="$folder/modules" -DHOLDFAST_BUILD_{PROGRAM,C}=OFF ||
  fail "a project's own OpenSSL is refused"

write parent/CMakeLists.txt 'cmake_minimum_required(VERSION 4.4)' 'project(parent CXX)' \
  'find_path(HIREDIS_INCLUDE_DIR hiredis.h PATH_SUFFIXES hiredis REQUIRED)' "add_subdirectory(\"$project\" holdfast)"
configure parent -DHOLDFAST_UNITS=OFF || fail "a parent's HIREDIS_INCLUDE_DIR is refused"
ninja -C build holdfast/CMakeFiles/holdfast_core.dir/lib/redis/core/resp.cc.o >log ||
  fail "a parent's HIREDIS_INCLUDE_DIR breaks the build"

# CMake's functions are global, so one without Holdfast's prefix would replace that of the parent.
write parent/CMakeLists.txt 'cmake_minimum_required(VERSION 4.4)' 'project(parent CXX)' \
  'function(check_compiler)' 'message("the function of the parent")' 'endfunction()' \
  "add_subdirectory(\"$project\" holdfast)" 'check_compiler()'
configure parent || fail "a parent's function is refused"
grep -q 'the function of the parent' log || fail "a parent's function is replaced"
