#!/usr/bin/env bash
# Which files scripts/lint takes as due, in a small repository of the test's own. And that clang-tidy checks mutexes.
set -euo pipefail
command -v git >/dev/null || exit 77
scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")/../scripts" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_SYSTEM=/dev/null

commit() { git add --all && git -c user.name=test -c user.email=test@localhost commit -qm change; }
release() { sed -i "s/last_release=.*/last_release=$(git rev-parse HEAD)/" scripts/lib.sh && commit; }

# expect WHEN FILES [OPTION...]: these C++ files are due.
expect() {
  local due options=("${@:3}")
  due=$(scripts/lint --list "${options[@]:---due}" | sed -n 's,^lib/,,p' | LC_ALL=C sort | xargs)
  [[ $due == "$2" ]] || { echo "$1: due are '$due', not '$2'"; exit 1; }
}

git init -q
mkdir lib scripts
cp "$scripts"/{lint,lib.sh,dependencies.sh} scripts
touch .clang-tidy lib/{a.cc,a.h,b.cc}
echo 'int moved;' >lib/c.cc
commit
expect 'without the commit of the release' 'a.cc a.h b.cc c.cc'
release
expect 'after a release' ''
echo '// A remark.' >>lib/a.cc
echo '// NOLINTNEXTLINE' >>lib/b.cc
expect 'after new comments' 'b.cc'

for file in a.h b.cc; do echo >>"lib/$file" && commit; done
expect 'after two commits' 'a.h b.cc'
git mv lib/c.cc lib/d.cc
touch lib/e.cc
expect 'with a renamed and a new file' 'a.h b.cc e.cc'
echo 'int added;' >>lib/d.cc
expect 'after an edit of the renamed file' 'a.h b.cc d.cc e.cc'
commit

git checkout -qb target
echo 'int newer;' >>lib/a.cc
commit
git checkout -q -
echo 'int proposed;' >>lib/b.cc
commit
expect 'for a pull request whose target has moved on' 'b.cc' --since target

printf '#define HOLDFAST_A_H_\nint FunctionOfAHeaderThatMoves();\n' >lib/a.h
printf '#include "%s"\n' a.h b.h >lib/a.cc
commit
release
mkdir lib/net
git mv lib/a.h lib/net
sed -i s/_A_H_/_NET_A_H_/ lib/net/a.h
printf '#include "%s"\n' b.h net/a.h >lib/a.cc
expect 'after a header has moved' ''
echo '#include "c.h"' >>lib/a.cc
expect 'after a new include' 'a.cc'

all='a.cc b.cc d.cc e.cc net/a.h'
echo 'Checks: changed' >>.clang-tidy
expect 'after a change of .clang-tidy' "$all"
commit
release
rm -rf .git
expect 'without a repository' "$all"

# shellcheck source=../scripts/dependencies.sh
source "$scripts/dependencies.sh"
root=$scripts/.. is_found clang-tidy-22 || exit 0
cat >counter.cc <<'END'
#include "holdfast/detail/checked_mutex.h"
struct Counter {
  holdfast::detail::CheckedMutex mutex;
  int count ABSL_GUARDED_BY(mutex) = 0;
};
void Raise(Counter& counter) {
#ifndef PLANTED
  const holdfast::detail::MutexLock lock(counter.mutex);
#endif
  ++counter.count;
}
END
tidy() {
  clang-tidy --quiet "--config-file=$scripts/../.clang-tidy" '--warnings-as-errors=*' counter.cc -- -std=c++20 \
    "-I$scripts/../include" "$@" 2>&1
}
tidy
if findings=$(tidy -DPLANTED) || [[ $findings != *thread-safety* ]]; then
  echo "an access without its mutex is not found: $findings"
  exit 1
fi
