# shellcheck shell=bash
# For tests that run programs in a root of their own, with their own network, so that no lookup leaves it. The current
# folder is that root, within ISOLATED_FOLDER.
PATH=$PATH:/usr/sbin:/sbin

skip() { echo "skipped: $*"; exit 77; }

# isolate ARGUMENT...: runs the script again in new namespaces, with a temporary folder in ISOLATED_FOLDER.
isolate() {
  [[ -z ${ISOLATED_FOLDER-} ]] || return 0
  local unshare=(unshare --mount --net --pid --kill-child --mount-proc)
  (( EUID == 0 )) || unshare+=(--map-root-user)
  if ! command -v busybox || ldd "$(command -v busybox)"; then false; fi &>/dev/null || skip 'no static busybox'
  "${unshare[@]}" busybox ip link set lo up || skip 'no namespaces'
  folder=$(mktemp -d)
  trap 'rm -rf "$folder"' EXIT
  ISOLATED_FOLDER=$folder "${unshare[@]}" "$0" "$@"  # All processes and mounts end with it.
  exit
}

eventually() {
  timeout 120 sh -c "until $1; do sleep 0.05; done" &>/dev/null || { echo "FAILED to wait for: $1"; exit 1; }
}

# dns ADDRESS NAME: starts a name server that knows only NAME.test.
dns() {
  python3 -c '
import socket, sys
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind((sys.argv[1], 53))
open("../" + sys.argv[2], "w")
while True:
    query, peer = server.recvfrom(512)
    known = query[13:-4] == sys.argv[2].encode() + b"\4test\0"
    answers = int(known and query[-3] == 1)
    header = query[:2] + bytes([0x81, 0x80 if known else 0x83, 0, 1, 0, answers, 0, 0, 0, 0])
    server.sendto(header + query[12:] + answers * bytes.fromhex("c00c 0001 0001 00000000 0004 7f000001"), peer)
' "$@" &
  eventually "test -e ../$2"
}

# start_server: on port 6379, and with TLS on 6380. Its certificate, ca.pem, is for local.test, dns.test and hosts.test.
start_server() {
  busybox ip link set lo up
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout ../key.pem -out ca.pem \
    -addext subjectAltName=DNS:local.test,DNS:dns.test,DNS:hosts.test 2>../openssl.log
  "${HOLDFAST_TEST_SERVER:-redis-server}" --dir .. --bind 127.0.0.1 --appendonly yes --appendfsync always \
    --tls-port 6380 --tls-cert-file "$PWD/ca.pem" --tls-key-file key.pem --tls-auth-clients no >../server.log &
  eventually 'grep -q "Ready to accept" ../server.log'
}
