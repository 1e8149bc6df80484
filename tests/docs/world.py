"""The hosts that the pages name, as servers of the test in a network where nobody else is."""
import fcntl
import os
import re
import shutil
import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from pages import Wrong

Finished = subprocess.CompletedProcess[str]

PATIENCE_S = 600  # Enough to compile an example on a busy host.
HOSTS = {
    "localhost": "127.0.0.1",
    "a": "127.0.1.1",
    "b": "127.0.1.2",
    "c": "127.0.1.3",
    "d": "127.0.1.4",
    "redis.example": "127.0.1.4",
    "primary.example": "127.0.1.4",
    "cache.example": "127.0.1.5",
}
LOCKS = (("a", 6379), ("b", 6379), ("c", 6379), ("c", 6380))
DATA = (("localhost", 6379), ("d", 6379))
SINGLE = ("redis.example", 6379)  # The server d, where a page has only one lock server.
CLUSTER = (("a", 7000), ("b", 7000), ("c", 7000))
GROUP = (("a", 6400), ("b", 6400), ("c", 6400))  # The first is the master.
SENTINELS = (("a", 26379), ("b", 26379), ("c", 26379))
# This one speaks TLS at the usual port, and without TLS to the test.
TLS_HOST, TLS_PLAIN_PORT = "cache.example", 6380

# The commands of the pages. They say what they run under, and whether a server has that lock.
COMMAND = """#!/bin/sh
# A majority of a, b and c has it, or the single server d.
for host in a b d; do
  count=$(redis-cli -h "$host" EXISTS "lock:$HOLDFAST_NAME")
  [ "$count" = 0 ] || break
done
echo "$(basename "$0" .sh) under $HOLDFAST_NAME, which $count has" >>log
"""
# In place of the system's: what the pages wait for takes no time here.
SLEEP = """#!/bin/sh
echo "sleep $* under $HOLDFAST_NAME" >>log
exec /bin/sleep 0.1
"""
DATASOURCES = """{
  "db": {"name": "db", "connector": "memory"},
  "sessions": {"name": "sessions", "connector": "kv-redis", "host": "a"},
  "prices": {"name": "prices", "connector": "kv-redis", "host": "d"}
}
"""
CONFIG = "nodes: [redis://a, redis://b, redis://c]\n"


def mount(*arguments: str | Path) -> None:
    subprocess.run(["mount", *arguments], check=True)


def link_loopback() -> None:
    """Switches the only device of a new network on."""
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "not a network of our own"
    up_and_running, set_flags = 0x41, 0x8914
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        fcntl.ioctl(any_socket, set_flags, struct.pack("16sh14x", b"lo", up_and_running))


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    if text.startswith("#!"):
        path.chmod(0o755)


def ask(server: tuple[str, int], commands: str) -> str:
    """The replies to lines of commands, as the server sends them; a last one is that to a PING."""
    with socket.create_connection(server, PATIENCE_S) as connection:
        connection.sendall(f"{commands}\r\nPING\r\n".encode())
        reply = b""
        while not reply.endswith(b"+PONG\r\n"):
            received = connection.recv(65536)
            assert received, f"{server} hung up after {reply!r}"
            reply += received
    return reply.decode()


def declare_new(server: tuple[str, int]) -> None:
    """Spares the server its first quarantine."""
    run_id = re.findall(r"run_id:(\w+)", ask(server, "INFO server"))[0]
    ask(server, f"HSET holdfast:guard new {run_id}")


class World:
    """Made in new namespaces, with which all of it ends. `scratch` is an empty folder there."""

    def __init__(self, root: Path, build: Path, scratch: Path) -> None:
        self.root, self.build, self.scratch = root, build, scratch
        self.folder = scratch / "folder"  # Where the blocks run.
        self.installed = scratch / "installed"
        self.env = {
            "PATH": "/usr/local/bin:/usr/bin:/bin",
            "HOME": str(scratch),
            "TMPDIR": str(scratch),
            "XDG_RUNTIME_DIR": str(scratch),
            "LC_ALL": "C.UTF-8",
            "PKG_CONFIG_PATH": f"{self.installed}/lib/pkgconfig:"
            f"{self.installed}/lib64/pkgconfig",
        }
        link_loopback()
        self._lay_files()
        self._start_servers()

    def run(
        self, argv: Sequence[str | Path], env: Mapping[str, str] | None = None, text: str = ""
    ) -> Finished:
        """With `text` as the input; both outputs are in `stdout`."""
        try:
            return subprocess.run(
                argv,
                cwd=self.folder,
                env={**self.env, **(env or {})},
                text=True,
                input=text,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                check=False,
                timeout=PATIENCE_S,
            )
        except subprocess.TimeoutExpired as late:
            shown = late.output.decode() if late.output else ""
            raise Wrong(f"no end after {PATIENCE_S} s:\n{shown}") from late

    def renew(self) -> None:
        """Servers that nobody has used yet and that may vote at once, and the files as at first."""
        for server in (*LOCKS, *DATA):
            ask(server, "FLUSHALL")
            ask(server, "CONFIG RESETSTAT")  # Clients see there that it was flushed.
        for server in (*LOCKS, SINGLE):
            declare_new(server)
        shutil.rmtree(self.folder)
        self._fill_folder()

    def grow_old(self) -> None:
        """Servers refuse the jobs of the minute in which they started. These started long ago."""
        self.run(["holdfast", "doctor"])
        self.run(["holdfast", "doctor", "--nodes", f"redis://{SINGLE[0]}"])
        for server in (*LOCKS, SINGLE):
            ask(server, "HSET holdfast:guard till 1")

    @contextmanager
    def password(self, password: str) -> Iterator[None]:
        """The server of the lock nodes that is at a port of its own demands one."""
        server = LOCKS[-1]
        ask(server, f"CONFIG SET requirepass {password}")
        yield
        ask(server, f"AUTH {password}\r\nCONFIG SET requirepass ''")

    def await_cluster(self) -> None:
        """Nobody ever held a lock there, and its first client says so."""
        roots = ",".join(f"redis://{host}:{port}" for host, port in CLUSTER)
        self._until(
            "form a cluster",
            lambda: self.run(["holdfast", "doctor", "--cluster", roots, "--new-installation"]),
        )

    def await_group(self) -> None:
        """The same for the Sentinel group, and for the server with TLS."""
        sentinels = ",".join(f"redis://{host}:{port}" for host, port in SENTINELS)
        self._until(
            "form a Sentinel group",
            lambda: self.run(
                [
                    "holdfast",
                    "doctor",
                    "--sentinel",
                    sentinels,
                    "--sentinel-master",
                    "mymaster",
                    "--new-installation",
                ]
            ),
        )
        self._until(
            "accept TLS",
            lambda: self.run(
                [
                    "holdfast",
                    "doctor",
                    "--nodes",
                    f"rediss://user:secret@{TLS_HOST}",
                    "--new-installation",
                ]
            ),
        )

    def _fill_folder(self) -> None:
        for name in ("report.sh", "deploy.sh"):
            write(self.folder / name, COMMAND)
        write(self.folder / "datasources.json", DATASOURCES)

    def _lay_files(self) -> None:
        """The machine's own folders show files of the test beside theirs."""
        self._fill_folder()
        etc, program, sleep = (self.scratch / name for name in ("etc", "program", "sleep"))
        write(etc / "hosts", "".join(f"{ip} {name}\n" for name, ip in HOSTS.items()))
        write(etc / "holdfast.yaml", CONFIG)
        write(etc / "redis-password", "secret\n")
        write(sleep / "sleep", SLEEP)
        program.mkdir()
        (program / "holdfast").symlink_to(self.build / "bin/holdfast")
        self._certify(etc)
        for files, folder in ((etc, "/etc"), (program, "/usr/bin"), (sleep, "/usr/local/bin")):
            mount("-t", "overlay", "overlay", "-o", f"lowerdir={files}:{folder}", folder)

    def _certify(self, etc: Path) -> None:
        """The server's certificate is one of the system's authorities, too."""
        certificate = etc / "ca.pem"
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:P-256",
                "-nodes",
                "-keyout",
                self.scratch / "key.pem",
                "-out",
                certificate,
                "-subj",
                f"/CN={TLS_HOST}",
                "-addext",
                f"subjectAltName=DNS:{TLS_HOST}",
            ],
            check=True,
            capture_output=True,
        )
        name = subprocess.run(
            ["openssl", "x509", "-hash", "-noout", "-in", certificate],
            check=True,
            capture_output=True,
            text=True,
        ).stdout.strip()
        write(etc / f"ssl/certs/{name}.0", certificate.read_text())

    def _start_servers(self) -> None:
        for host, port in (*LOCKS, *DATA):
            self._start(host, port)
        for host, port in CLUSTER:
            # All of them call from 127.0.0.1.
            self._start(
                host, port, "--cluster-enabled", "yes", "--cluster-announce-ip", HOSTS[host]
            )
        self._start_group()
        self._start(
            TLS_HOST,
            TLS_PLAIN_PORT,
            "--tls-port",
            "6379",
            "--tls-auth-clients",
            "no",
            "--tls-cert-file",
            "/etc/ca.pem",
            "--tls-key-file",
            str(self.scratch / "key.pem"),
            "--user",
            "user",
            "on",
            ">secret",
            "~*",
            "&*",
            "+@all",
        )
        for host, port in (*LOCKS, *DATA, *CLUSTER, (TLS_HOST, TLS_PLAIN_PORT)):
            self._until(
                f"start {host}:{port}",
                lambda: self.run(["redis-cli", "-e", "-h", host, "-p", str(port), "PING"]),
            )
        ask((TLS_HOST, TLS_PLAIN_PORT), "SELECT 3\r\nHSET user:1 name Ann")
        # They answer before the cluster stands; await_cluster waits for that.
        addresses = [f"{HOSTS[host]}:{port}" for host, port in CLUSTER]
        subprocess.Popen(
            ["redis-cli", "--cluster", "create", *addresses, "--cluster-yes"],
            stdout=subprocess.DEVNULL,
        )

    def _start_group(self) -> None:
        """The long time keeps a busy host from causing a fail-over."""
        master = [HOSTS[GROUP[0][0]], str(GROUP[0][1])]
        for host, port in GROUP:
            role = [] if (host, port) == GROUP[0] else ["--replicaof", *master]
            self._start(
                host,
                port,
                *role,
                "--replica-announce-ip",
                HOSTS[host],
                "--repl-diskless-sync-delay",
                "0",
            )
        for host, port in SENTINELS:
            self._start(
                host,
                port,
                "--sentinel",
                settings=(
                    f"sentinel monitor mymaster {' '.join(master)} 2\n"
                    "sentinel down-after-milliseconds mymaster 600000\n"
                    f"sentinel announce-ip {HOSTS[host]}\n"
                ),
            )

    def _start(self, host: str, port: int, *more: str, settings: str = "") -> None:
        folder = self.scratch / f"{host}-{port}"
        write(folder / "conf", settings)
        subprocess.Popen(
            [
                os.environ.get("HOLDFAST_TEST_SERVER") or "redis-server",
                folder / "conf",
                "--port",
                str(port),
                "--bind",
                HOSTS[host],
                "--dir",
                folder,
                "--logfile",
                folder / "log",
                "--save",
                "",
                "--appendonly",
                "yes",
                "--appendfsync",
                "always",
                *more,
            ]
        )

    def _until(self, what: str, attempt: Callable[[], Finished]) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while (end := attempt()).returncode:
            assert time.monotonic() < deadline, f"the servers do not {what}: {end.stdout}"
            time.sleep(0.05)
