# shellcheck shell=bash
# For tests that take locks with the C++ guide's project. Starts servers with the program of the folder `build`.
# shellcheck disable=SC2154  # The script that sources this file sets build, and lib.sh sets root.
scratch=$(mktemp -d)
holdfast=$build/bin/holdfast

clean_up() {
  "$holdfast" nodes down --dir "$scratch/nodes" 2>/dev/null || true
  rm -rf "$scratch"
}
trap clean_up EXIT

# file_of_guide NAME: the code block that begins with this name.
file_of_guide() { sed -nE "\,^(#|//) $1\$,,/^\`\`\`/p" "$root/docs/cpp.md" | sed '$d'; }

# new_project SOURCE BEFORE AFTER: the guide's project with this program, and with more CMake lines around Holdfast.
new_project() {
  rm -rf "$scratch/app"
  mkdir "$scratch/app"
  cp "$1" "$scratch/app/main.cc"
  { file_of_guide CMakeLists.txt | sed "/^project(/a $2"; echo "$3"; } >"$scratch/app/CMakeLists.txt"
}

# build_project OPTION...
build_project() {
  cmake -S "$scratch/app" -B "$scratch/app/build" "$@" && cmake --build "$scratch/app/build"
}

# expect_lock TITLE OPTION...
expect_lock() {
  quietly build_project "${@:2}"
  "$scratch/app/build/app" | grep -E '^(locked|released: OK)' >/dev/null || die "$1: no lock was held"
  echo "ok  $1"
}

eval "$("$holdfast" nodes up -N 3 --dir "$scratch/nodes" 2>/dev/null)"
file_of_guide main.cc >"$scratch/main.cc"
