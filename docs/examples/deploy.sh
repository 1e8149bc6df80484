#!/bin/sh
# Deploys, unless another deploy is running on any host. The first command restarts this script under a lock,
# which is held until the script exits. You can copy that command into any sh or bash script.
# Adapt the lock name (deploy, in all three places) and the commands below.
[ "${LOCKED-}" = deploy ] || LOCKED=deploy exec holdfast run -n deploy -- "${BASH:-sh}" "$0" "$@"; unset LOCKED
set -eu

cd /srv/app
./build.sh
./upload.sh "$@"
