#!/usr/bin/env python3
"""Runs luacheck for scripts/lint, on the Lua scripts and parts in lib/scripts.

Each file is checked alone, and knows only the names that its comments declare. So these lists are
complete and exact:

    -- Takes:   lock_key, now_ms    at the top of a part: what it reads from the including file,
    -- Changes: largest_counter     which variables of that file it assigns,
    -- Defines: is_free()           and what that file may use

    -- include grant
    --   brings: is_free()          at an include: what the including file does use

A list that ends with a comma continues on the next line. A wrapper is checked without its script.
"""
import dataclasses
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

INCLUDE = re.compile(r"^ *-- include ([a-z_]+)$")
ORIGIN = re.compile(r"--\[\[(.+?):(\d+)\]\]")
ASSEMBLER = Path(__file__).parent / "cmake/assemble_lua.cmake"
LUACHECK = [
    "luacheck",
    "-",
    "--no-config",
    "--formatter",
    "plain",
    "--std",
    "lua51",
    "--max-line-length",
    "120",
    "--globals",
    "KEYS",
    "--read-globals",
    "ARGV",
    "redis",
    "uses",
]
# These are the codes of luacheck's warnings. A wrapper hides ARGV on purpose.
HIDDEN_LOCALS = ["--only", "411", "421", "--ignore", "ARGV"]


@dataclasses.dataclass
class Line:
    origin: str  # FILE:NUMBER
    text: str


def read(file: Path) -> list[Line]:
    texts = file.read_text().splitlines()
    return [Line(f"{file}:{number}", text) for number, text in enumerate(texts, 1)]


def listed(label: str, lines: list[Line]) -> list[str]:
    """Returns the names in the first comment that begins with `label`."""
    text = "\n".join(line.text for line in lines)
    found = re.search(rf"^ *-- +{label}:((?:.*,\n)*.*)", text, re.MULTILINE)
    if not found:
        return []
    return re.findall(r"\w+", found[1])


def luacheck(lines: list[Line], *options: str) -> list[str]:
    source = "".join(line.text + "\n" for line in lines)
    result = subprocess.run([*LUACHECK, *options], input=source, capture_output=True, text=True)
    warnings = re.findall(r"^stdin:(\d+):\d+: (.*)", result.stdout, re.MULTILINE)
    if result.returncode != 0 and not warnings:
        sys.exit(f"luacheck exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return [f"{lines[int(number) - 1].origin}: {warning}" for number, warning in warnings]


def declare(origin: str, names: list[str]) -> list[Line]:
    return [Line(origin, f"local {name} = uses()") for name in names]


def use(origin: str, names: list[str]) -> list[Line]:
    return [Line(origin, f"uses({name})") for name in names]


def may_assign(origin: str, names: list[str]) -> list[Line]:
    return [Line(origin, f"if uses() then {name} = uses() end") for name in names]


def check_alone(file: Path, parts: dict[str, Path]) -> list[str]:
    """Checks a file in which declarations stand for its parts and for the including file."""
    lines = read(file)
    top = lines[0].origin
    findings = []
    source = declare(top, listed("Takes", lines) + listed("Changes", lines))
    for index, line in enumerate(lines):
        include = INCLUDE.match(line.text)
        if line.text.strip() == "-- include WRAPPED_SCRIPT":
            source += use(line.origin, ["redis"])
        if not include:
            source.append(line)
            continue
        part = read(parts[include[1]])
        rest = lines[index + 1 :]
        if not rest or "brings:" not in rest[0].text:
            findings.append(f"{line.origin}: the next line must be '--   brings: NAME, ...'")
            continue
        brought = listed("brings", rest)
        for name in sorted(set(brought) - set(listed("Defines", part))):
            findings.append(f"{line.origin}: {include[1]} does not list '{name}' under 'Defines:'")
        source += use(line.origin, listed("Takes", part))
        source += may_assign(line.origin, listed("Changes", part))
        source += use(line.origin, listed("Changes", part))
        source += declare(line.origin, brought)
    source += use(top, listed("Changes", lines) + listed("Defines", lines))
    return findings + luacheck(source)


def read_whole(script: Path, folder: Path) -> list[Line]:
    """Reads an assembled script, in which each piece begins with its origin."""
    lines = []
    file, number = "", 0
    for text in script.read_text().splitlines():
        if origin := ORIGIN.match(text):
            file, number = origin[1], int(origin[2])
        lines.append(Line(f"{folder / file}:{number}", text))
        number += 1
    return lines


def check_whole_scripts(folder: Path) -> list[str]:
    """Only a whole script shows that a part's own local hides one of the including file."""
    findings = []
    with tempfile.TemporaryDirectory() as output:
        subprocess.run(["cmake", f"-DOUTPUT={output}", "-P", ASSEMBLER], check=True)
        for pattern in ("lua/*.lua", "lua/wrapped/*.lua"):
            for script in Path(output).glob(pattern):
                findings += luacheck(read_whole(script, folder), *HIDDEN_LOCALS)
    return findings


def main() -> int:
    folder = Path(os.path.relpath(Path(__file__).parent.parent / "lib/scripts"))
    parts = {file.stem: file for file in folder.glob("*/parts/*.lua")}
    findings = []
    for file in folder.rglob("*.lua"):
        findings += check_alone(file, parts)
    findings += check_whole_scripts(folder)
    for finding in sorted(set(findings)):
        print(finding)
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
