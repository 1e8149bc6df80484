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
record() { git rev-parse HEAD >.ci/linted && commit; }

# expect WHEN FILES [OPTION...]: these C++ files are due.
expect() {
  local due options=("${@:3}")
  due=$(scripts/lint --list "${options[@]:---due}" | sed -n 's,^lib/,,p' | LC_ALL=C sort | xargs)
  [[ $due == "$2" ]] || { echo "$1: due are '$due', not '$2'"; exit 1; }
}

git init -q
mkdir .ci lib scripts
cp "$scripts"/{lint,lib.sh,dependencies.sh,tidy.py} scripts
touch .clang-tidy lib/{a.cc,a.h,b.cc,c.cc}
commit
expect 'without a record' 'a.cc a.h b.cc c.cc'
record
expect 'after a record' ''
echo '// A remark.' >>lib/a.cc
echo '// NOLINTNEXTLINE' >>lib/b.cc
expect 'after new comments' 'b.cc'

for file in a.h b.cc; do echo >>"lib/$file" && commit; done
expect 'after two commits' 'a.h b.cc'
git mv lib/c.cc lib/d.cc
touch lib/e.cc
expect 'with a renamed and a new file' 'a.h b.cc d.cc e.cc'
[[ $(scripts/lint --list --sample 3 | grep -cE '^lib/(a\.h|[bde]\.cc)$') == 3 ]] ||
  { echo 'a sample of 3 does not prefer the files that are due'; exit 1; }
[[ $(scripts/lint --list --sample 9 | grep -c ^lib/) == 5 ]] || { echo 'a sample of 9 is not each file once'; exit 1; }
if scripts/lint --list --record; then echo 'uncommitted changes can be recorded'; exit 1; fi
commit

git checkout -qb target
echo 'int newer;' >>lib/a.cc
commit
git checkout -q -
echo 'int proposed;' >>lib/b.cc
commit
expect 'for a pull request whose target has moved on' 'b.cc' --since target

all='a.cc a.h b.cc d.cc e.cc'
for file in .clang-tidy scripts/tidy.py; do
  record
  echo 'changed = 1' >>"$file"
  expect "after a change of $file" "$all"
  commit
done
record
echo '# A comment.' >>scripts/tidy.py
expect 'after a new comment in scripts/tidy.py' ''
commit
for text in 0123456789012345678901234567890123456789 HEAD ''; do
  echo "$text" >.ci/linted
  expect "with the record '$text'" "$all"
done
record
rm -rf .git
expect 'without a repository' "$all"

command -v clang-tidy >/dev/null || exit 0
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
