"""The exit codes of the holdfast program."""

SUCCESS = 0
UNAVAILABLE = 69
LOST = 74
HELD = 75
MISCONFIGURED = 78
