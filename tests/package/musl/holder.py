"""Takes a lock, extends it, and holds it until it is lost."""
import sys

import holdfast


def main(config_path: str) -> None:
    with holdfast.Client(file=config_path) as locks:
        lock = locks.lock("held").acquire()
        print("taken", flush=True)
        lock.extend(6)
        print("extended", flush=True)
        lock.wait_lost()
        print("lost", flush=True)


main(*sys.argv[1:])
