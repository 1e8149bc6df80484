"""Compiles the C++ blocks as they stand, with the compiler command of building.md.

Fragments become functions of one program. A block with main() is compiled and run by itself.
"""
import re
import subprocess
from collections.abc import Sequence
from pathlib import Path

import cmake
from pages import Block, Checks, Wrong
from world import World, write

# They see what the block has declared.
CHECKS = Checks(
    {
        '.clusters = {{"redis://a:7000"': (
            'EXPECT(client.ok()); EXPECT(client->Acquire("order:42", {.wait = 5s}).ok());'
        ),
        ".node_filter =": "EXPECT(written.ok());",
        "shipped = ship(42);": "EXPECT(*shipped);",
        "status = ship(42);": "EXPECT(status.ok()); EXPECT(shipments == 1);",
        # The wait is shorter than the TTL, so only a release can free the lock in time.
        "WaitForSigterm();": 'EXPECT(client->Acquire("orders", {.wait = 5s}).ok());',
        'cache->Get("USD");': 'EXPECT(dollar.value() == "0.93"); EXPECT(euro.value() == "1 EUR");',
        'nodes.Hold("cart");': "EXPECT(holdfast::IsHeldByOther(refused.status()));",
        "holdfast::Scheduler scheduler(": (
            "EXPECT(ended.ok()); EXPECT(scheduler.GetStats().size() == 2);"
        ),
        "cache = holdfast::BlockingCache::Create(": "ExpectToServeThroughFlushes(*cache);",
        # Configuration files.
        "atomize: {channel: orders, wait: 5s}": (
            "EXPECT(config->locks.max_ttl == 30s);"
            "EXPECT(config->lock.wait == 5s); EXPECT(config->atomize.wait == 5s);"
        ),
        "tls: {caFile: /etc/ca.pem}": 'EXPECT(config->locks.tls.ca_file == "/etc/ca.pem");',
        "lock: {ttl: 10s, wait: 5s": (
            "EXPECT(config->locks.nodes.size() == 3); EXPECT(config->lock.ttl == 10s);"
            "EXPECT(config->lock.wait == 5s);"
        ),
        'cache: {url: redis://d/3, prefix: "app:", ttl: 10m}': (
            'EXPECT(config->cache.prefix == "app:"); EXPECT(config->cache.ttl == 10min);'
        ),
    }
)
READ_CONFIG = """auto config = holdfast::ReadConfigFile("holdfast.yaml");
if (!config.ok()) return config.status();
"""
LANGUAGES = ("cpp", "yaml")
INCLUDE = re.compile(r"^#include .*$", re.MULTILINE)
NODES = "redis://a,redis://b,redis://c"


def has_main(block: Block) -> bool:
    return "int main(" in block.text


def needs_newer_boost(block: Block) -> bool:
    if "holdfast/sync/boost_asio.h" not in block.text:
        return False
    probe = "#include <boost/version.hpp>\nstatic_assert(BOOST_VERSION >= 107700);\n"
    compiler = ["c++", "-fsyntax-only", "-xc++", "-"]
    end = subprocess.run(compiler, input=probe, text=True, capture_output=True, check=False)
    return end.returncode != 0


def is_fragment(block: Block) -> bool:
    return block.language in LANGUAGES and not has_main(block) and not cmake.is_file(block)


def function_of(block: Block, name: str) -> str:
    """Errors of the compiler name the page and its line."""
    if block.language == "yaml":
        body = READ_CONFIG
    else:
        body = f'#line {block.line} "{block.page}"\n' + INCLUDE.sub("", block.text)
    if block.page == "README.md":  # Its fragment has a client, and not an absl::StatusOr.
        body = "auto& client = *::client;\n" + body
    check = CHECKS.of(block)
    return (
        f"absl::Status {name}() {{\n{body}"
        f'#line 1 "the check of {block.where}"\n{check}\nreturn absl::OkStatus();\n}}\n'
    )


def source_of(blocks: Sequence[Block]) -> str:
    includes = sorted(
        {
            line
            for block in blocks
            for line in INCLUDE.findall(block.text)
            if block.language == "cpp"
        }
    )
    names = {f"Block{i}": block for i, block in enumerate(blocks)}
    table = ", ".join(f'{{"{block.where}", {name}}}' for name, block in names.items())
    return "\n".join(
        [
            '#include "reader.h"',
            *includes,
            *(function_of(block, name) for name, block in names.items()),
            f"int main(int, char** argv) {{ return Run(argv[1], {{{table}}}); }}\n",
        ]
    )


class Program:
    """All blocks. The compiler begins at once, and runs beside other tests."""

    def __init__(self, world: World, blocks: Sequence[Block]) -> None:
        self._folder = world.scratch / "app"
        write(self._folder / "app.cc", source_of(list(filter(is_fragment, blocks))))
        write(self._folder / "reader.h", (Path(__file__).parent / "reader.h").read_text())
        install = ["cmake", "--install", str(world.build), "--prefix", str(world.installed)]
        for component in ("dev", "runtime"):
            world.run([*install, "--component", component])
        self.command = next(
            block
            for block in blocks
            if block.page == "docs/advanced/building.md"
            and block.language == "sh"
            and " app.cc " in block.text
        )
        # Some blocks need the library for unit tests, too.
        line = self.command.text.replace("--libs holdfast", "--libs holdfast-testing holdfast")
        self._compiler = subprocess.Popen(
            ["sh", "-c", line],
            cwd=self._folder,
            env=world.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def await_compiler(self, _world: World, _block: Block) -> None:
        output, _ = self._compiler.communicate()
        if self._compiler.returncode:
            raise Wrong(
                "the C++ blocks do not compile. What a reader has himself is in "
                f"tests/docs/reader.h:\n{output}"
            )

    def run(self, world: World, block: Block) -> None:
        if needs_newer_boost(block):
            print(f"skipped  {block.where}, which needs Boost 1.77")
            return
        if has_main(block):
            write(world.folder / "app.cc", block.text)
            end = world.run(["sh", "-ec", f"{self.command.text}./app"], {"HOLDFAST_NODES": NODES})
        else:
            end = world.run([self._folder / "app", block.where])
        if end.returncode:
            raise Wrong(end.stdout)

    def run_config(self, world: World, block: Block) -> None:
        """A file, which the library reads, and by which the program finds the servers."""
        write(world.folder / "holdfast.yaml", block.text)
        self.run(world, block)
        with world.password("secret"):
            end = world.run(["holdfast", "doctor", "--config", "holdfast.yaml"])
        if end.returncode:
            raise Wrong(end.stdout)
