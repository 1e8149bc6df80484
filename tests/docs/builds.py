"""Runs the blocks that build Holdfast and install it, on a copy of the machine."""
import shutil
import subprocess
from pathlib import Path

from pages import Block, Checks, Wrong
from world import mount

PATIENCE_S = 3600
INSTALL_PAGE = "docs/install.md"
CLONE = "~/holdfast"
# That page's commands run in a project of the reader's, outside the clone.
PROJECT = """HOLDFAST_GIT=file://$PWD
cd "$(mktemp -d)"
/usr/bin/python3 -m venv .venv
. .venv/bin/activate
"""
PYTHON_LOCK = """python -c 'import holdfast
with holdfast.Client() as locks, locks.lock("a", wait=60): pass'"""
NODE_LOCK = """node -e 'const locks = require("holdfast").open();
locks.using("a", { wait: 60000 }, () => {}).then(() => locks.close());'"""


def on_server(command: str) -> str:
    nodes = f"{CLONE}/build/release/bin/holdfast nodes"
    return (
        f'trap "{nodes} down --dir nodes" EXIT\n'
        f'eval "$({nodes} up -N 1 --dir nodes)"\n'
        f"{command}"
    )


CHECKS = Checks(
    {
        "apt install ./build/packages/*.deb": (
            "dpkg -s holdfast libholdfast-c1 libholdfast-dev >/dev/null\n"
            # Not the installed files, because container images make dpkg omit /usr/share/doc.
            "dpkg-deb -x build/packages/holdfast_*.deb build/unpacked\n"
            "tests/package/manual build/unpacked/usr/share/doc/holdfast"
        ),
        f"apt install {CLONE}/build/packages/*.deb": on_server(
            "/usr/bin/holdfast run -w 1m a -- true\n"
            # Another host may have an older C++ runtime.
            '[ -z "$(readelf -d /usr/bin/holdfast | grep stdc++)" ]'
        ),
        "pip install ": on_server(PYTHON_LOCK),
        "npm install ": on_server(NODE_LOCK),
        "cmake --install build": "/usr/local/bin/holdfast --version; pkg-config --exists holdfast",
        "scripts/build portable program": (
            "build/portable/bin/holdfast --version\n"
            "[ -z \"$(ldd build/portable/bin/holdfast | grep -Ev 'vdso|lib[cm]\\.so|ld-linux')\" ]"
        ),
    }
)


def copy(folder: Path, place: Path, scratch: Path) -> None:
    """What is written in the copy is kept in `scratch`, and `folder` stays as it is."""
    written, work = scratch / "written", scratch / "work"
    for new in (place, written, work):
        new.mkdir(parents=True, exist_ok=True)
    layers = f"lowerdir={folder},upperdir={written},workdir={work}"
    mount("-t", "overlay", "overlay", "-o", layers, place)


def copy_machine(root: Path, scratch: Path) -> Path:
    machine = scratch / "machine"
    copy(Path("/"), machine, scratch / "system")
    # The checkout may be on a file system of its own.
    copy(root, machine / root.relative_to("/"), scratch / "checkout")
    for folder in ("proc", "dev", "sys"):
        mount("--rbind", f"/{folder}", machine / folder)
    # In a container this file is a mount of its own.
    shutil.copyfile("/etc/resolv.conf", machine / "etc/resolv.conf")
    sudo = machine / "usr/bin/sudo"
    if not sudo.exists():
        sudo.write_text('#!/bin/sh\nexec "$@"\n')
        sudo.chmod(0o755)
    return machine


def run(root: Path, scratch: Path, block: Block) -> None:
    """Who is asked whether to go on says yes."""
    machine = copy_machine(root, scratch)
    preparation = PROJECT if block.page == INSTALL_PAGE else ""
    commands = f"cd '{root}'\n{preparation}{block.text}\n{CHECKS.of(block)}"
    # Through a link, CMake would see new paths, and compile everything again.
    commands = commands.replace(CLONE, f"'{root}'")
    end = subprocess.run(
        ["chroot", machine, "bash", "-exc", commands],
        input="y\n",
        text=True,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
        timeout=PATIENCE_S,
    )
    if end.returncode:
        raise Wrong(f"the commands end with {end.returncode}:\n{end.stdout}")
