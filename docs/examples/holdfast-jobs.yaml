# A jobs file for `holdfast schedule`. docs/jobs-reference.md lists the keys.

# With a group, a deleted job retires even if deploys change the host names. Give each service its own.
# group: shop

# The other top-level keys are defaults for all jobs.
zone: Europe/Berlin
timeout: 1h
# $NAME is not expanded in values, and TZ or CRON_TZ here does not change the zone. Both cause a warning.
env: {LANG: C.UTF-8}

jobs:
  nightly-report:
    cron: "30 2 * * *"
    # A block (|) reaches the shell unchanged. An unquoted command is rejected if it begins with ! &> * > { or "[ -f",
    # or contains ": ". In any unquoted value, " #" starts a comment. Holdfast rejects that inside the shell's quotes,
    # and warns if it looks unintended: "notify #ops", or after several words in a variable, dir or list item.
    command: |
      ./report.sh --title "run: #1"
    # If dir is exactly ~ and the home directory does not exist, the job runs in /.
    dir: "~"
    retries: 2
    retryDelay: 5m
    onFailure: ./page.sh "the report failed"

  cleanup:
    # Write the unit. Only a job's own every, spread, ttl and maxHold accept a bare number, with a warning. It means
    # milliseconds, so 3600 is 3.6 s, not an hour.
    every: 15m
    # A list runs without a shell.
    command: [/srv/cleanup.sh, --quiet]
    # This turns a default off. So do maxHold: 0s, dir: "", user: "" and onFailure: [].
    timeout: 0s
