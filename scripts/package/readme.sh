#!/usr/bin/env bash
# Prints the README of a package: its page of the manual, followed by docs/packages.md.
# A package contains no other page, so links to those become plain text.
set -euo pipefail
(( $# == 1 )) || { echo 'usage: scripts/package/readme.sh node|python' >&2; exit 64; }
cd "$(dirname "${BASH_SOURCE[0]}")/../../docs"

{ cat "$1.md"; echo; cat packages.md; } |
  sed -E -e 's/\]\(packages\.md#/](#/g' -e 's|\[([^][]+)\]\(([^#):][^):]*)\)|\1 (docs/\2)|g' \
    -e '2a Paths that start with docs/ refer to the source tree of Holdfast.\n'
