#!/usr/bin/env bash
# Collects in BUILD/bindings/native what the Node and Python packages carry: the C library, the libraries that it needs
# except those of the C and C++ runtimes, and their licenses.
set -euo pipefail
build=${1:?usage: scripts/package/native.sh BUILD}
library=$build/lib/bindings/c/bundled/libholdfast_c.so.1
native=$build/bindings/native

rm -rf "$native"
mkdir -p "$native"
needed=$(ldd "$library" | awk '$2 == "=>" && $1 !~ /^(lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+)\.so|.*ld-linux)/ { print $3 }')
# shellcheck disable=SC2086  # One path on each line.
cp --dereference "$library" $needed "$native"

shopt -s nullglob
notices=(/usr/share/doc/{lib{absl,asio,hiredis,ssl,yaml-cpp}-dev,zlib1g,libzstd1}/[c]opyright
  /usr/share/common-licenses/[A]pache-2.0 /usr/share/licenses/{abseil-cpp,asio,hiredis,openssl,yaml-cpp,zlib,*zstd}*/*)
{
  echo 'These files contain Abseil and OpenSSL (Apache-2.0), Asio (BSL-1.0), hiredis (BSD-3-Clause) and yaml-cpp (MIT).'
  echo 'If OpenSSL needs them, they also contain zlib (Zlib) and Zstandard (BSD-3-Clause).'
  for file in "${notices[@]}"; do printf '\n--- %s\n\n%s\n' "${file#/usr/share/*/}" "$(<"$file")"; done
} >"$native/THIRD-PARTY-NOTICES"
