#!/usr/bin/env bash
# Makes OUTPUT/holdfast-VERSION.tgz from lib/bindings/node, with an addon for the platform of each BUILD.
# It takes the libraries from BUILD/bindings/native, and puts its tools into the folder `node` of the first BUILD.
set -euo pipefail
usage='usage: scripts/package/npm.sh OUTPUT BUILD...'
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
(( $# >= 2 )) || usage_error 'too few arguments'
tarball=$1/holdfast-$(holdfast_version).tgz
shift
install_modules "$root/tests/node" "$1/node"
modules=$1/node/node_modules

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
package=$work/package
mkdir -p "$package/native"
cp "$root/LICENSE" "$package"
"$root/scripts/package/readme.sh" node >"$package/README.md"

# The builds name only their C++ compiler, which needs `-x c` before each C file.
sources=()
for source in "$root"/lib/bindings/node/addon/*.c; do
  sources+=(-x c "$source")
done

# folder_for TARGET-TRIPLET: the name by which addon.ts finds the addon, such as x64 or arm64-musl.
folder_for() {
  local folder=${1%%-*}
  folder=${folder/x86_64/x64}
  folder=${folder/aarch64/arm64}
  [[ $1 != *musl* ]] || folder+=-musl
  echo "$folder"
}

# compiler_of BUILD: the command, with the arguments that choose its target, one part on each line.
compiler_of() {
  local description
  description=$(printf '%s\n' "$1"/CMakeFiles/*/CMakeCXXCompiler.cmake | sort --version-sort | tail -n 1)
  sed -nE 's/^set\(CMAKE_CXX_COMPILER(_ARG1)? "(.*)"\)$/\2/p' "$description"
  sed -n 's/^CMAKE_SYSROOT:[A-Z]*=/--sysroot=/p' "$1/CMakeCache.txt"
}

for build; do
  read -ra compiler < <(compiler_of "$build" | paste -s)
  native=$package/native/$(folder_for "$("${compiler[@]}" -dumpmachine)")
  cp -R "$build/bindings/native" "$native"
  library=$native/$(patchelf --print-soname "$native/libholdfast_c.so.1")
  mv "$native/libholdfast_c.so.1" "$library"
  # nodelete: Node unloads an addon with its worker, but the library has a thread for all clients.
  # shellcheck disable=SC2016  # $ORIGIN is for the dynamic linker.
  "${compiler[@]}" -std=gnu23 -O2 -Wall -Wextra -fPIC -fvisibility=hidden -shared -s -Wl,--as-needed \
    -I "$root/include" -isystem "$modules/node-api-headers/include" "${sources[@]}" \
    -x none "$library" -Wl,-rpath,'$ORIGIN' -Wl,-z,nodelete -o "$native/holdfast.node"
done

# tests/node/lint checks the types.
node "$modules/typescript/bin/tsc" --project "$root/lib/bindings/node" --typeRoots "$modules/@types" \
  --noCheck --outDir "$package"
cp "$root/lib/bindings/node/package.json" "$package"
fields=(version="$(holdfast_version)")
# npm accepts a workflow's upload only if the package names that workflow's repository.
[[ -z ${REPOSITORY_URL-} ]] ||
  fields+=(homepage="$REPOSITORY_URL" repository.type=git repository.url="git+$REPOSITORY_URL.git")
npm pkg set --prefix "$package" "${fields[@]}"

chmod -R u=rwX,go=rX "$package"
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner \
  --mtime="@${SOURCE_DATE_EPOCH:-499162500}" -czf "$work/package.tgz" package
mv "$work/package.tgz" "$tarball"
echo "$tarball"
