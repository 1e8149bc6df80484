#!/usr/bin/env bash
# Builds the C library for musl in WORK/ARCHITECTURE-musl, with all its dependencies linked statically. Debian has no
# C++ library for musl, so the compiler is zig, which brings libc++. scripts/release prepares WORK: the folder
# `sources`, and the sysroot ARCHITECTURE-root, which has Asio's headers.
set -euo pipefail
usage='usage: scripts/package/musl.sh amd64|arm64 WORK'
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
(( $# == 2 )) || usage_error 'name the architecture and the folder'
machine=$(machine_of "$1")
target=$machine-linux-musl
sources=$2/sources
sysroot=$2/$1-root
output=$2/$1-musl
prefix=$2/$1-musl-root

# Build systems expect each tool to be one program. Without -dynamic, zig would compile all of musl for their probes.
# With -g0, it leaves out the paths of its own sources.
make_tools() {
  local zig tool
  zig=$(zig_program)
  mkdir -p "$prefix"/{bin,include,lib}
  for tool in cc c++ ar ranlib; do
    local options=()
    [[ $tool != c* ]] || options=(-target "$target" -dynamic -g0 "-ffile-prefix-map=$root=.")
    {
      echo '#!/usr/bin/env bash'
      printf '%q ' exec env "ZIG_GLOBAL_CACHE_DIR=$prefix/cache" "ZIG_LOCAL_CACHE_DIR=$prefix/cache" \
        "$zig" "$tool" "${options[@]}"
      echo '"$@"'
    } >"$prefix/bin/$target-$tool"
    chmod +x "$prefix/bin/$target-$tool"
  done
}

# cmake_for_musl SOURCE BUILD OPTION...
cmake_for_musl() {
  cmake -G Ninja -S "$1" -B "$2" -DCMAKE_BUILD_TYPE=Release -DCMAKE_SYSTEM_NAME=Linux \
    -DCMAKE_SYSTEM_PROCESSOR="$machine" -DCMAKE_CXX_COMPILER="$prefix/bin/$target-c++" \
    -DCMAKE_AR="$prefix/bin/$target-ar" -DCMAKE_RANLIB="$prefix/bin/$target-ranlib" \
    -DCMAKE_FIND_ROOT_PATH="$prefix" -DCMAKE_FIND_ROOT_PATH_MODE_{INCLUDE,LIBRARY,PACKAGE}=ONLY \
    -DCMAKE_INSTALL_PREFIX="$prefix" -DCMAKE_INSTALL_LIBDIR=lib -DCMAKE_POSITION_INDEPENDENT_CODE=ON "${@:3}"
}

# build_with_cmake SOURCE-PACKAGE OPTION...
build_with_cmake() {
  cmake_for_musl "$sources/$1" "$prefix/build/$1" -DCMAKE_CXX_STANDARD=17 -DBUILD_TESTING=OFF "${@:2}"
  cmake --build "$prefix/build/$1" --target install
}

build_abseil() {
  # Since version 1.2.4, musl declares off64_t only with this macro. For a processor that Abseil knows, it would compile
  # its random numbers, which Holdfast does not use, with an option that zig refuses.
  build_with_cmake abseil -DCMAKE_CXX_FLAGS=-D_LARGEFILE64_SOURCE -DCMAKE_SYSTEM_PROCESSOR=generic
  # Debian links gcc's libatomic, which zig neither has nor needs.
  sed -i -E 's/-Wl,--(push|pop)-state[^;"]*|-latomic//g' "$prefix/lib/cmake/absl/abslTargets.cmake"
}

# Holdfast uses only the parser of hiredis.
build_hiredis() (
  mkdir -p "$prefix"/{build,include}/hiredis
  cd "$prefix/build/hiredis"
  "$target-cc" -O2 -fPIC -c "$sources"/hiredis/{read,sds,alloc}.c
  "$target-ar" rcs "$prefix/lib/libhiredis.a" ./*.o
  cp "$sources"/hiredis/*.h "$prefix/include/hiredis"
)

# This OpenSSL ignores openssl.cnf, which can name the modules of another version. Alpine's CAs are in /etc/ssl.
build_openssl() (
  mkdir -p "$prefix/build/openssl"
  cd "$prefix/build/openssl"
  CC=cc "$(realpath --relative-to=. "$sources/openssl")/Configure" "linux-$machine" --cross-compile-prefix="$target-" \
    --prefix=/ --libdir=lib --openssldir=/etc/ssl -O2 -ffunction-sections -fdata-sections \
    no-{shared,dso,engine,legacy,autoload-config,tests}
  make --jobs "$CMAKE_BUILD_PARALLEL_LEVEL" build_libs
  make DESTDIR="$prefix" install_dev
)

build_holdfast() {
  # Asio 1.22 does not recognize the features of this libc++.
  local features=(-DASIO_HAS_{CO_AWAIT,STD_COROUTINE,STD_INVOKE_RESULT}"=1")
  # zig would ask for stacks of 16 MiB, and musl would then enlarge those of all threads in the user's program.
  local linker=(-s '-Wl,--gc-sections' '-Wl,-z,stack-size=0')
  # zig's linker refuses the option with which CMake would ask it for dependencies.
  cmake_for_musl "$root" "$output" -DHOLDFAST_BUILD_PROGRAM=OFF -DCMAKE_SKIP_RPATH=ON \
    -DCMAKE_LINK_DEPENDS_USE_LINKER=OFF \
    -DCMAKE_CXX_FLAGS="${features[*]}" -DCMAKE_SHARED_LINKER_FLAGS="${linker[*]}"
  cmake --build "$output" --target holdfast_c holdfast_c_bundled
}

PATH=$prefix/bin:$PATH
make_tools
cp -R "$sysroot"/usr/include/asio{,.hpp} "$prefix/include"
build_hiredis
build_abseil
build_with_cmake yaml-cpp -DYAML_CPP_BUILD_{TESTS,TOOLS}=OFF -DCMAKE_POLICY_VERSION_MINIMUM=3.5
build_openssl
build_holdfast
