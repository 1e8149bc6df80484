# Locks and jobs on a managed service: a master with a replica behind one address, which may also be your cache.
# Save this file as /etc/holdfast.yaml on every host, or pass it with --config. Then run `holdfast init` once,
# and `holdfast doctor`.
# It needs Holdfast 1.5 or later, because earlier versions refuse the key minTtl.
# The libraries do not read that path by default, so also set HOLDFAST_CONFIG=/etc/holdfast.yaml for them.

# The service's primary endpoint. With TLS and a password: rediss://:PASSWORD@HOST:PORT
# In a new installation, append a database that the cache does not use, such as /1. Clearing a cache flushes its
# database, which ends freezes and resumes paused jobs. Databases do not exclude each other: before a move, stop all
# clients, and afterwards create freezes and pauses again.
nodes: [redis://primary.example:6379]

# Choose how Holdfast handles a failover (docs/production.md#failovers), and enable one of these on all clients:
# acknowledgedWarnings: [fail-over]
# trustFailover: true

# Holders keep their locks, if the service switches within the time on that page. For each further second, add 1.5 s to
# all TTLs in this file, and set maxTtl to the same value. That also lengthens the pause.
minTtl: 30s

# These settings get jobs through a failover. With trustFailover, you can delete `unknown` and `missed`.
program:
  # minTtl applies only to locks that are extended automatically. This TTL is also for `acquire` and `extend`.
  ttl: 30s
  # Jobs start late instead of being refused. The new master cannot know whether they have run, so their history says
  # "may be a repeat". A job that must never run twice needs `--unknown skip`, or `unknown: skip` in its jobs file.
  unknown: run
  # The scheduler catches up on every run that was due meanwhile, and up to 100 after a longer outage. Remove this line
  # if only the latest run matters.
  missed: all

# The same for the locks that C, Node and Python do not extend automatically. Their jobs set `unknown` in the code.
lock:
  ttl: 30s
