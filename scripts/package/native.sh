#!/usr/bin/env bash
# Collects in BUILD/bindings/native what the Node and Python packages carry: the C library, the libraries that it needs
# except those of the C and C++ runtimes, and their licenses.
set -euo pipefail
build=${1:?usage: scripts/package/native.sh BUILD}
library=$build/lib/bindings/c/bundled/libholdfast_c.so.1
native=$build/bindings/native
runtime='^(lib(c|m|dl|rt|pthread|gcc_s|stdc[+][+])[.]so|.*ld-linux)'

rm -rf "$native"
mkdir -p "$native"
cp "$library" "$native"
"$(dirname "$0")/notices.sh" >"$native/THIRD-PARTY-NOTICES"
# A release has linked them all statically.
patchelf --print-needed "$library" | grep -Ev "$runtime" >/dev/null || exit 0

# A process loads only one library of each name. With a hash in their names, ours cannot replace the host's (PEP 600).
renames=()
while read -r name path; do
  unique=${name/.so/-$(sha256sum <"$path" | cut -c -8).so}
  install -m 644 "$path" "$native/$unique"
  patchelf --set-soname "$unique" "$native/$unique"
  renames+=(--replace-needed "$name" "$unique")
done < <(ldd "$library" | awk -v runtime="$runtime" '$2 == "=>" && $1 !~ runtime { print $1, $3 }')
for file in "$native"/*.so*; do patchelf "${renames[@]}" "$file"; done
