#!/usr/bin/env bash
# Prints the README of a package: its page of the manual, followed by docs/reference/packages.md.
# A package contains no other page, so links to those become plain text.
set -euo pipefail
(( $# == 1 )) || { echo 'usage: scripts/package/readme.sh node|python' >&2; exit 64; }
cd "$(dirname "${BASH_SOURCE[0]}")/../../docs"

# unlink_pages FOLDER: of the page that is the input.
unlink_pages() {
  sed -E -e 's|\]\(reference/packages\.md\)|](#options)|g' -e 's|\]\(reference/packages\.md#|](#|g' \
    -e "s|\[([^][]+)\]\(([^#):][^):]*)\)|\1 ($1/\2)|g" -e 's|reference/\.\./||g'
}

# A package installs on any system without a warning, so its page begins with the supported ones.
preface() {
  cat <<'END'
**This package reaches Redis only on Linux**, on x86-64 and arm64, with glibc 2.34+ or musl 1.2+. On macOS, Windows and
older systems it has only [fake servers](#fake-servers), so use a Linux container there.

Paths that start with docs/ refer to the source tree of Holdfast.

END
}

head -n 2 "$1.md"
preface
tail -n +3 "$1.md" | unlink_pages docs
echo
unlink_pages docs/reference <reference/packages.md
