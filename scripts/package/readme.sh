#!/usr/bin/env bash
# Prints the README of a package: its page of the manual, followed by docs/reference/packages.md without its
# last section, which is for C.
# A package contains no other page. So links to those lead to REPOSITORY_URL or, without it, become plain text.
set -euo pipefail
usage='usage: scripts/package/readme.sh node|python'
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
(( $# == 1 )) || usage_error 'name one package'
cd "$root/docs"

c_heading='/^## Locks from C$/'
# The anchors of that section, as alternatives of a regular expression.
c_anchors=$(sed -n "$c_heading,\$s/^##* //p" reference/packages.md | tr 'A-Z ' 'a-z-' | paste -sd '|')

# rewrite_links FOLDER REFERENCE: of the page that is the input. REFERENCE is the path from FOLDER to packages.md.
rewrite_links() {
  local link="\1 ($1/\2)"
  [[ -z ${REPOSITORY_URL-} ]] || link="[\1]($REPOSITORY_URL/blob/$(release_tag)/$1/\2)"
  sed -E -e 's|\]\(reference/packages\.md\)|](#options)|g' -e 's|\]\(reference/packages\.md#|](#|g' \
    -e "s,\]\(#($c_anchors)\),]($2#\1),g" \
    -e "s|\[([^][]+)\]\(([^#):][^):]*)\)|$link|g" -e 's|reference/\.\./||g'
}

# A package installs on any system without a warning, so its page begins with the supported ones.
preface() {
  cat <<'END'
**This package reaches Redis only on Linux**, on x86-64 and arm64, with glibc 2.34+ or musl 1.2+. On macOS, Windows and
older systems it has only [fake servers](#fake-servers), so use a Linux container there.

END
  [[ -n ${REPOSITORY_URL-} ]] || printf '%s\n\n' 'Paths that start with docs/ refer to the source tree of Holdfast.'
}

head -n 2 "$1.md"
preface
tail -n +3 "$1.md" | rewrite_links docs reference/packages.md
echo
sed "$c_heading,\$d" reference/packages.md | rewrite_links docs/reference packages.md
