"""Runs the blocks for docker, Conan and vcpkg, which few machines have, with others in their place.

tests/package/manager runs these commands with the tools themselves, where they are installed.
"""
import shell
from pages import Block
from world import World

TOOLS = ("docker", "conan", "vcpkg")
# Files have to be where the commands name them, and what a container would run is run here.
STAND_INS = """
docker() {
  case "$*" in
    'build -t holdfast -f '*' .') [ -f "$ROOT/$5" ] ;;
    'run --rm -e '*=*' holdfast '*) env "$4" "${@:5}" ;;
    *) false ;;
  esac
}
conan() { [ "$1" = create ] && [ -f "$ROOT/$2/conanfile.py" ]; }
vcpkg() { [ "$1" = install ] && [ -f "$ROOT/${4#--overlay-ports=}/$2/vcpkg.json" ]; }
"""


def run(world: World, block: Block) -> None:
    shell.run_text(world, block, STAND_INS + block.text, {"ROOT": str(world.root)})
