#!/usr/bin/env bash
# Prints the licenses of the libraries in Holdfast's binaries, from the packages of this host or of SYSROOT.
set -euo pipefail
shopt -s nullglob
cd "${SYSROOT-}/usr/share"

cat <<'END'
Holdfast's binaries contain Abseil and OpenSSL (Apache-2.0), Asio (BSL-1.0), hiredis (BSD-3-Clause) and yaml-cpp (MIT).
They may contain libstdc++ (GPL-3.0 with the GCC Runtime Library Exception), zlib (Zlib) and Zstandard (BSD-3-Clause).
Those for musl contain LLVM's libc++ and libunwind (Apache-2.0 with LLVM exceptions), and zig's compiler-rt (MIT).
Their OpenSSL has the upstream version of Debian's package, but may lack Debian's patches.
The program also contains CLI11 (BSD-3-Clause) and nlohmann-json (MIT).
Only the static program contains glibc (LGPL-2.1). To link it with another glibc, run `scripts/build static` in
Holdfast's source tree.
END
if [[ -n ${SYSROOT-} ]]; then
  printf '\nThe versions, as Debian packages:\n'
  grep -E '^(lib(absl|asio|hiredis|ssl|yaml-cpp|cli11|c6)|nlohmann-json3)-dev' "$SYSROOT/versions.txt"
fi
for file in doc/{lib{absl,asio,hiredis,ssl,yaml-cpp,cli11}-dev,nlohmann-json3-dev,zlib1g,libzstd1,libc6}/[c]opyright \
  /usr/share/common-licenses/{[A]pache-2.0,[L]GPL-2.1} licenses/{abseil-cpp,asio,hiredis,openssl,yaml-cpp,zlib,*zstd}*/*; do
  printf '\n--- %s\n\n%s\n' "${file#/usr/share/}" "$(<"$file")"
done
