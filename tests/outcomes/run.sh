#!/usr/bin/env bash
# Unpacks the Node and Python packages of BUILD into a temporary folder, and runs table.py there.
# With patterns such as 'Node/*' or '*/overlap', only the matching cells run.
set -euo pipefail
(( $# >= 1 )) || { echo 'usage: tests/outcomes/run.sh BUILD [WAY/ENDING...]' >&2; exit 64; }
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
build=$(realpath -- "$1")
shift

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p node_modules/holdfast
tar -xf "$build"/bindings/holdfast-*.tgz -C node_modules/holdfast --strip-components 1
/usr/bin/python3 -m zipfile -e "$build"/bindings/holdfast_lock-*.whl .
# Each language finds its package beside the script.
cp "$here"/worker.{mjs,py} .

for variable in "${!HOLDFAST_@}"; do
  [[ $variable == HOLDFAST_TEST_* ]] || unset "$variable"
done
unset NODE_EXTRA_CA_CERTS  # Reading them would slow down each Node process.
PATH=$build/bin:$PATH PYTHONPATH=$here/..:$here/../long /usr/bin/python3 -B -m outcomes.table "$@"
