#!/usr/bin/env bash
set -euo pipefail
usage='Usage: tests/released/build.sh COMMIT

Builds the program of an earlier release, without optimisation, as build/released/COMMIT/bin/holdfast.
COMMIT is a hash. An interrupted build resumes.'
# shellcheck source=unpack.sh
source "$(dirname "$0")/unpack.sh"

[[ ${1:-} != --help ]] || { echo "$usage"; exit 0; }
(($# == 1)) || usage_error 'expected one commit'

unpack "$1"
# shellcheck disable=SC2046  # Packages are words.
need $(packages_for release program)
exec 9>"$released/build.lock"  # Checks that run side by side share this build.
flock 9
quietly cmake -S "$released/source" -B "$released" -G Ninja -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0
cmake --build "$released" --target holdfast_program >&2 || die "the program of $1 could not be built"
"$released/bin/holdfast" --version
