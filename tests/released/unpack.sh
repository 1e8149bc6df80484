# shellcheck shell=bash
# To be sourced by the scripts of this folder, after they have set `usage`.

# shellcheck source=../../scripts/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../scripts/lib.sh"

# unpack COMMIT: sets `released` to build/released/COMMIT, and puts the commit's files into its folder `source`.
unpack() {
  # A branch could move away from the files that are kept under its name.
  [[ $1 =~ ^[0-9a-f]{7,40}$ ]] || usage_error "'$1' is not the hash of a commit"
  released=$(build_dir "released/$1")
  [[ ! -d $released/source ]] || return 0
  git -C "$root" cat-file -e "$1^{commit}" ||
    die "this copy lacks commit $1. Use a clone of the repository; if it is shallow, run 'git fetch --unshallow'."
  mkdir -p "$released"
  local partial
  partial=$(mktemp -d "$released/partial.XXXXXX")
  git -C "$root" archive --prefix=source/ "$1" | tar -xm -C "$partial"
  # Another run may have finished first.
  mv "$partial/source" "$released" || [[ -d $released/source ]]
  rm -rf "$partial"
}
