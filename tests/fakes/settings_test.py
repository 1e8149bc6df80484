#!/usr/bin/env python3
"""Checks that the fakes' tables of settings are current.

python/test_fake_configuration.py and node/fake-configuration.test.mjs compare the fakes with real
clients.
"""
import subprocess
import sys
from pathlib import Path

if __name__ == "__main__":
    generator = Path(sys.argv[1]) / "scripts/fake_settings.py"
    sys.exit(subprocess.call([sys.executable, generator, "--check"]))
