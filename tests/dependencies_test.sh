#!/usr/bin/env bash
# What the scripts do about their dependencies, on hosts that consist of a PATH with stand-ins.
set -euo pipefail
scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")/../scripts" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir scripts bin system
cp "$scripts"/{build,demo,test,lib.sh,dependencies.*} scripts
for tool in bash basename cat dirname grep mkdir nproc rm sed; do ln -s "$(command -v "$tool")" bin; done

# program NAME [COMMANDS]
program() { printf '#!/bin/sh\n%s\n' "${2-}" >"bin/$1" && chmod +x "bin/$1"; }

# headers FOLDER HEADER...
headers() {
  local header
  for header in "${@:2}"; do mkdir -p "$(dirname "$1/$header")" && echo // >"$1/$header"; done
}

# expect WHEN PATTERN [VARIABLE=VALUE...] COMMAND...: the command fails, and all that it prints matches.
expect() {
  local output
  # shellcheck disable=SC2053  # It is a pattern.
  if output=$(env -i PATH="$folder/bin" "${@:3}" 2>&1) || [[ $output != $2 ]]; then
    printf '%s: expected\n%s\nbut got\n%s\n' "$1" "$2" "$output"
    exit 1
  fi
}

program c++ "printf '#include <...> search starts here:\n $folder/system\nEnd of search list.\n'"
expect 'with only a compiler' '*Debian: cmake ninja-build libasio-dev * redis-server
*dnf install cmake ninja-build asio-devel * json-devel valkey
*pacman -S cmake ninja asio * nlohmann-json valkey
*conda-forge make cmake ninja gxx_linux-* asio * redis-server gtest gmock * lua=5.1 *' scripts/demo

documented=$(sed -n '/^micromamba create/,/^eval/p' "$scripts/../docs/install.md" |
  sed -z 's/\\\n *//g; s/\neval/\n  eval/')
expect 'as on the install page' "*  ${documented/linux-64/linux-*}" scripts/demo

# This CMake shows that a script went on, and ends it.
# shellcheck disable=SC2016
program cmake 'echo "cmake in [$CMAKE_PREFIX_PATH] $*"; exit 1'
program ninja
program valkey-server
headers system asio.hpp hiredis/read.h openssl/ssl.h yaml-cpp/yaml.h CLI/CLI.hpp nlohmann/json.hpp
headers 'other place/include' absl/status/status.h
expect 'without Abseil' '*Debian: libabsl-dev
*dnf install abseil-cpp-devel
*pacman -S abseil-cpp
*conda-forge * libabseil *' scripts/demo
place="$folder/other place"
expect 'with a prefix' "cmake in ?/none:$place? *" CMAKE_PREFIX_PATH="/none:$place" scripts/demo
expect 'with conda' "cmake in ?$place? *" CONDA_PREFIX="$place" scripts/demo
headers system absl/status/status.h
expect 'with a conda environment that is not needed' 'cmake in ?? *' CONDA_PREFIX="$place" scripts/demo
mv bin/c++ bin/other++
expect 'without a compiler' '*Debian: g++*' scripts/demo
expect 'with CXX' 'cmake in *' CXX='other++ -m64' scripts/demo
mv bin/other++ bin/c++

expect 'for packages' '*only be made on a host with apt*' scripts/build package
echo '#define LUA_VERSION_NUM 504' >system/lua.h
expect 'for the tests' '*dnf install valkey-compat-redis gtest-devel gmock-devel compat-lua-devel pkgconf*
*pacman -S valkey gtest lua51 *' scripts/test
echo '#define LUA_VERSION_NUM 501' >system/lua.h
expect 'with Lua 5.1' '*gmock-devel pkgconf*' scripts/test

rm bin/{ninja,valkey-server}
program apt-get 'echo apt-get ran without sudo'
program dpkg-query 'exit 1'
expect 'with a dpkg that manages nothing' '*dnf install ninja-build valkey*' scripts/demo
# shellcheck disable=SC2016
program dpkg-query '[ "$4" = dpkg ] && echo installed'
program id 'echo 1000'
expect 'without sudo' '*apt needs root or sudo*
  apt-get install --no-install-recommends ninja-build redis-server
*micromamba create * gxx_linux-* * gtest *micromamba activate holdfast' scripts/demo
program sudo 'echo "not in the sudoers file" >&2; exit 1'
expect 'with a sudo that refuses' '*could not use sudo*micromamba create *' scripts/demo
program sudo 'echo "sudo $*" >&2'
expect 'with sudo' 'Using sudo to install *: ninja-build redis-server
*sudo -- *apt-get * install -y --no-install-recommends ninja-build redis-server
*cmake in *' scripts/demo
program dpkg-query 'echo installed'
expect 'with all packages' '*cmake in * -DHOLDFAST_BUILD_TESTS=ON*' scripts/test

for refusal in 'Holdfast needs Abseil 20220623 or later' 'CMake 4.4 or higher is required'; do
  program cmake "echo $refusal; exit 1"
  expect 'with an old dependency' "$refusal*micromamba create *" scripts/demo
done
program cmake 'echo Parse error; exit 1'
expect 'with another error of CMake' '*could not configure build/quick' scripts/demo

# This CMake shows whether an earlier run's choices are still there.
program cmake 'cat build/quick/CMakeCache.txt; exit 1'
echo 'earlier choices' >build/quick/CMakeCache.txt
expect 'with the same dependencies' 'earlier choices*' scripts/demo
expect 'with another prefix' 'Configuring build/quick again*No such file*' CMAKE_PREFIX_PATH=/new scripts/demo
echo 'earlier choices' >build/quick/CMakeCache.txt
expect 'with that prefix again' 'earlier choices*' CMAKE_PREFIX_PATH=/new scripts/demo
expect 'without that prefix' 'Configuring build/quick again, with the default *' scripts/demo

program cmake "echo 'HOLDFAST_STATIC_OPENSSL:INTERNAL=/none/libssl.a;/none/libcrypto.a' >build/release/CMakeCache.txt"
expect 'without a static OpenSSL' '*/none/libssl.a does not exist*container*OPENSSL_ROOT_DIR*Git URL*' \
  scripts/build bindings
