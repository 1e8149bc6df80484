"""Builds the wheel. It uses only the standard library, so pip needs no package index for it.

pip calls `build_wheel` (PEP 517). The scripts pack libraries that they have built themselves:

    build_backend.py OUTPUT-FOLDER [NATIVE-FOLDER] <README

Without NATIVE-FOLDER, the wheel installs anywhere, and only holdfast.testing works. If the variable
REPOSITORY_URL is set, the scripts' wheels link to that repository.
"""
from __future__ import annotations

import base64
import hashlib
import os
import platform
import re
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
MANUAL = ROOT / "docs/python.md"
VERSION_HEADER = (ROOT / "include/holdfast/version.h").read_text()
VERSION = re.findall(r'HOLDFAST_VERSION "(.+)"', VERSION_HEADER)[0]
NAME = f"holdfast_lock-{VERSION}"
HEADERS = f"""Metadata-Version: 2.1
Name: holdfast-lock
Version: {VERSION}
Summary: Distributed locks on Redis that are extended even while Python is blocked
License: MIT
Requires-Python: >=3.9
Classifier: Framework :: AsyncIO
Classifier: License :: OSI Approved :: MIT License
Classifier: Operating System :: POSIX :: Linux
Classifier: Typing :: Typed
Description-Content-Type: text/markdown
"""


def metadata(readme: bytes, repository: str = "") -> bytes:
    headers = HEADERS
    if repository:
        headers += f"Project-URL: Source, {repository}\n"
        headers += f"Project-URL: Documentation, {repository}/blob/v{VERSION}/docs/README.md\n"
    return f"{headers}\n".encode() + readme


def platform_tag(libraries: list[Path]) -> str:
    """Names the oldest systems that have every symbol version that the libraries need."""
    elf = subprocess.check_output(
        ["readelf", "--file-header", "--dynamic", "--version-info", *libraries],
        text=True,
        env={**os.environ, "LC_ALL": "C"},
    )
    machine = "aarch64" if "AArch64" in elf else platform.machine()
    if "Shared library: [libc.so]" in elf:  # That of glibc is libc.so.6.
        return f"musllinux_1_2_{machine}"
    glibc, libstdcxx = (
        max(map(int, re.findall(rf"Name: {prefix}(\d+)", elf)), default=0)
        for prefix in (r"GLIBC_2\.", r"GLIBCXX_3\.4\.")
    )
    # manylinux_2_34 promises the C++ runtime of gcc 11, and manylinux_2_35 that of gcc 12.
    if libstdcxx > 30:
        return f"linux_{machine}"
    return f"manylinux_2_{max(glibc, 35 if libstdcxx == 30 else 34)}_{machine}"


def record(path: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
    return f"{path},sha256={digest},{len(content)}\n"


def pack(folder: str, description: bytes, native: list[Path], tag: str) -> str:
    """Writes a wheel into `folder`, and returns its name."""
    sources = [*HERE.glob("holdfast/**/*.py"), HERE / "holdfast/py.typed"]
    files = {path.relative_to(HERE).as_posix(): path.read_bytes() for path in sorted(sources)}
    files["holdfast/__init__.py"] = re.sub(
        rb"__version__ = .*", f'__version__ = "{VERSION}"'.encode(), files["holdfast/__init__.py"]
    )
    files.update({f"holdfast/native/{path.name}": path.read_bytes() for path in sorted(native)})
    info = f"{NAME}.dist-info"
    files[f"{info}/LICENSE"] = (ROOT / "LICENSE").read_bytes()
    files[f"{info}/METADATA"] = description
    files[f"{info}/WHEEL"] = (
        f"Wheel-Version: 1.0\nGenerator: holdfast ({VERSION})\n"
        f"Root-Is-Purelib: {'false' if native else 'true'}\n"
        f"Tag: py3-none-{tag}\n"
    ).encode()
    records = "".join(record(path, content) for path, content in files.items())
    files[f"{info}/RECORD"] = f"{records}{info}/RECORD,,\n".encode()

    name = f"{NAME}-py3-none-{tag}.whl"
    with zipfile.ZipFile(Path(folder, name), "w") as wheel:
        for path, content in files.items():
            entry = zipfile.ZipInfo(path)
            entry.external_attr = 0o100644 << 16  # A regular file that all may read.
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return name


def compile_library(build: str) -> Path:
    """Builds the C library, linked to this system's libraries."""
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or "2"  # Each may take 3 GB.
    try:
        subprocess.check_call(["cmake", "-S", ROOT, "-B", build, "-DHOLDFAST_BUILD_PROGRAM=OFF"])
        subprocess.check_call(["cmake", "--build", build, "--target", "holdfast_c", "-j", jobs])
    except (OSError, subprocess.CalledProcessError) as cause:
        sys.exit(
            f"holdfast-lock cannot be compiled: {cause}\n"
            "Install a released wheel, or the build dependencies. These are GCC 16 and CMake 4.4\n"
            "(docs/install.md says how to get them), and on Debian:\n"
            "  apt install make libasio-dev libhiredis-dev libabsl-dev libssl-dev libyaml-cpp-dev"
        )
    return Path(build, "lib/bindings/c/libholdfast_c.so.1")


def prepare_metadata_for_build_wheel(
    metadata_directory: str, config_settings: object = None
) -> str:
    """Lets tools resolve dependencies without compiling."""
    info = Path(metadata_directory, f"{NAME}.dist-info")
    info.mkdir()
    (info / "METADATA").write_bytes(metadata(MANUAL.read_bytes()))
    return info.name


def build_wheel(
    wheel_directory: str, config_settings: object = None, metadata_directory: object = None
) -> str:
    description = metadata(MANUAL.read_bytes())
    if platform.libc_ver()[0] != "glibc":
        return pack(wheel_directory, description, [], "any")
    with tempfile.TemporaryDirectory() as build:
        library = compile_library(build)
        return pack(wheel_directory, description, [library], f"linux_{platform.machine()}")


class UnsupportedOperation(Exception):
    """By PEP 517, this makes a build tool ask for the wheel directly."""


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("holdfast-lock needs the whole repository: build a wheel instead")


def main(output: str, native: str = "") -> None:
    files = list(Path(native).iterdir()) if native else []
    tag = platform_tag([path for path in files if ".so" in path.name]) if native else "any"
    description = metadata(sys.stdin.buffer.read(), os.environ.get("REPOSITORY_URL", ""))
    print(Path(output, pack(output, description, files, tag)))


if __name__ == "__main__":
    main(*sys.argv[1:])
