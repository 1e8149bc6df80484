#!/usr/bin/env bash
# What scripts/check runs, skips and reports, with a list of checks and a repository of the test's own.
set -euo pipefail
command -v git >/dev/null || exit 77
project=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
unset "${!GIT_@}" HOLDFAST_TEST_SEED
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_SYSTEM=/dev/null

fail() { echo "$1"; cat output; exit 1; }

# expect WHEN STATUS PARTS ARGUMENT...: the runner runs just these parts, and exits with this status.
expect() {
  local status=0
  : >ran
  scripts/check "${@:4}" &>output || status=$?
  [[ $(xargs <ran) == "$3" ]] || fail "$1: it ran '$(xargs <ran)', not '$3'"
  (( status == $2 )) || fail "$1: it exited with $status, not $2"
}

expect_line() { grep -q "^$1" output || fail "no line starts with '$1'"; }

git init -q
mkdir -p lib peers scripts build/release/bin
touch packages lib/lock.cc peers/versions.txt build/release/bin/sim
cp "$project"/scripts/{check,check_results.sh,lib.sh,dependencies.sh} scripts
cat >scripts/checks.sh <<'END'
define lint  gate   tester
define tests gate   tester
define locks soak   server lib
define sim   soak   server bin/sim peers
define arm   builds server lib
dpkg-query() { cat packages; }
# The file PART.once holds what the part does in its next run.
work() {
  echo "$part" >>ran
  echo "$HOLDFAST_TEST_SEED" >"$part.seed"
  [[ ! -e $part.once ]] || eval "$(cat "$part.once" && rm "$part.once")"
}
for name in "${all_parts[@]}"; do eval "part_$name() { check all work; }"; done
part_arm() { may_skip=1 check all work; }
for name in install_packages_of_parts build_{release,ahead_of_soak}; do eval "$name() { :; }"; done
END
git add .

echo 'echo 7 passed, 0 failed' >tests.once
expect 'the gate' 0 'lint tests'
expect_line '8 passed, 0 failed'
expect 'the gate again' 0 'lint tests' gate
[[ $(<tests.seed) == 1 ]] || fail 'the seed of the gate is not fixed'
echo 'echo 3 passed, 0 failed; false' >lint.once
expect 'a failure in the gate' 1 'lint' gate soak
expect_line '0 passed, 1 failed'

# This check exits with 0 when it is interrupted.
echo 'kill $$; until [[ -e build/checks/run/stopped ]]; do sleep 0.01; done' >sim.once
expect 'an interrupted soak' 130 'locks sim' soak
expect 'after the interruption' 0 'sim' soak
expect 'without a change' 0 '' soak
expect_line '2 passed, 0 failed'
expect 'another tier' 0 'arm' soak builds
echo edit >>lib/lock.cc
expect 'after an edit' 0 'locks arm' soak builds
printf '// A remark.\n\nedit  // Another.\n' >lib/lock.cc
expect 'after new comments' 0 '' soak builds
echo rebuilt >build/release/bin/sim
expect 'with another program' 0 'sim' soak builds
echo 2 >peers/versions.txt
expect 'after an edit of a file beside that program' 0 'sim' soak builds
printf '# A remark.\nunused() { :; }\npart_arm() { may_skip=1 check all work more; }\n' >>scripts/checks.sh
expect 'after an edit of one part' 0 'arm' soak builds
# shellcheck disable=SC2016  # The text of the function.
sed -i 's/echo "$part" >>ran/echo "${part}" >>ran/' scripts/checks.sh
expect 'after an edit of a function that the parts call' 0 'locks sim arm' soak builds
touch lib/new.cc
expect 'with a new file' 0 'locks' soak
rm lib/lock.cc
expect 'without a file' 0 'locks' soak
echo 'redis 8' >packages
expect 'after an upgrade' 0 'locks sim' soak
expect 'with other options' 0 'locks sim' --long soak
expect 'with a seed' 0 'sim' --seed 5 sim
expect 'with that seed again' 0 '' --seed 5 sim
HOLDFAST_TEST_SERVER=other expect 'on another server' 0 'sim' sim

echo before >lib/new.cc
echo 'echo during >lib/new.cc' >locks.once
expect 'with an edit during the check' 0 'locks' locks
echo before >lib/new.cc
expect 'after that edit is undone' 0 'locks' locks

echo 'echo during >build/release/bin/sim' >sim.once
expect 'with a build during the check' 0 'sim' --seed 4 sim
echo rebuilt >build/release/bin/sim
expect 'with the earlier program' 0 'sim' --seed 4 sim

echo 'echo the evidence; false' >locks.once
expect 'a failure in the soak' 1 'locks sim' --seed 6 soak
expect_line 'Failed with --seed 6: locks: all'
expect 'with another seed than that of the failure' 0 'locks' --seed 7 locks
expect 'with other options than those of the failure' 0 'locks' --schedules 9 locks
expect 'a repeat' 0 'locks' soak
[[ $(<locks.seed) == 6 ]] || fail 'the repeat has another seed'
expect 'after the repeat' 0 '' soak
expect_line 'Passed only at a repeat: locks: all'
grep -q 'the evidence' build/checks/failed/locks-all/*/seed-6.log || fail 'the log of the failure is lost'
echo fix >lib/new.cc
expect 'after a fix' 0 'locks' soak
! grep -q repeat output || fail 'a fixed check counts as repeated'

echo 'echo no emulator; exit 77' >arm.once
expect 'a check that may skip' 0 'arm' arm
expect_line 'Skipped: arm: all (no emulator)'
expect_line '0 passed, 0 failed'
expect 'after the skip' 0 'arm' arm
echo 'exit 77' >sim.once
expect 'a check that must not skip' 1 'sim' --seed 8 sim

echo '! scripts/check soak' >lint.once
expect 'two runs at once' 0 'lint' lint
expect_line 'scripts/check: another run'

# The failure of one lane ends the other.
sed -i '/^define lint/s/tester/linter/' scripts/checks.sh
: >ran
echo 'until grep -q tests ran; do sleep 0.01; done; false' >lint.once
echo 'sleep infinity' >tests.once
! scripts/check &>output || fail 'a failure in one lane of the gate does not count'
expect_line '0 passed, 1 failed'

gate=$(awk '$1 == "define" && $3 == "gate" { print $2 }' "$project/scripts/checks.sh" | xargs)
workflow=$(sed -n 's/^ *parts: //p' "$project/.github/workflows/ci.yml" | tr -d '[],')
[[ $workflow == "$gate" ]] || { echo "the workflow runs '$workflow', but the gate has '$gate'"; exit 1; }

sorted() { xargs -n 1 | sort | xargs; }
long_tiers=$(awk '$1 == "define" && $3 != "gate" && $4 != "idle" { print $2 }' "$project/scripts/checks.sh" | sorted)
nightly=$(sed -n '/^ *parts:/,/^ *container:/s/^ *- //p' "$project/.github/workflows/nightly.yml" | sorted)
[[ $nightly == "$long_tiers" ]] || { echo "the nightly workflow runs '$nightly', and not '$long_tiers'"; exit 1; }
