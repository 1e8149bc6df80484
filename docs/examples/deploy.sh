#!/bin/sh
# Deploys, unless another deploy is running on any host. The first three lines restart this script under a lock,
# which is held until the script exits. You can copy them into any sh or bash script.
# After SIGTERM, --signal-command-only lets the current step finish under the lock.
# Adapt the lock name (deploy, in all three places) and the commands below.
[ "${LOCKED-}" = deploy ] ||
  LOCKED=deploy exec holdfast run -n --signal-command-only deploy -- "${BASH:-sh}" "$0" "$@"
unset LOCKED
set -eu

cd /srv/app
./build.sh
./upload.sh "$@"
