# Locks and jobs on a managed service: a master with a replica behind one address, which may also be your cache.
# Save this file as /etc/holdfast.yaml on every host, or pass it with --config. Then run `holdfast init` once,
# and `holdfast doctor`.
# The libraries do not read that path by default, so also set HOLDFAST_CONFIG=/etc/holdfast.yaml for them.

# The service's primary endpoint. With TLS and a password: rediss://:PASSWORD@HOST:PORT
# In a new installation, append a database that the cache does not use, such as /1. Clearing a cache flushes its
# database, which ends freezes and resumes paused jobs. Databases do not exclude each other: before a move, stop all
# clients, and afterwards create freezes and pauses again.
nodes: [redis://primary.example:6379]

# Choose what a failover does. Holdfast warns until you enable one of the two settings below, on all clients. No real
# service was tried with either.

# 1. Trust failovers, if your service stops the old master before it promotes a replica, and loses no write. Grants
# pause for 2 s, and jobs go on. If a failover does lose a lock, two clients can hold it.
# With this setting, keep both TTLs below. You can delete `unknown` and `missed`.
# trustFailover: true

# 2. Or keep the pause: after a failover, no lock is extended for 12 s, and none is granted for 42 s. Two clients can
# hold a lock only if the old master goes on for longer than those 12 s.
# acknowledgedWarnings: [fail-over]

# These settings get holders and jobs through a failover.
program:
  # Commands and jobs keep their locks, if the service switches within 15 s with trust, or within 4 s with the pause.
  # For each further second, add 1.5 s to both TTLs in this file, and set maxTtl to the same value. That also lengthens
  # the 42 s.
  ttl: 30s
  # Jobs start late instead of being refused. The new master cannot know whether they have run, so their history says
  # "may be a repeat". A job that must never run twice needs `--unknown skip`, or `unknown: skip` in its jobs file.
  unknown: run
  # The scheduler catches up on every run that was due meanwhile, and up to 100 after a longer outage. Remove this line
  # if only the latest run matters.
  missed: all

# The same TTL for the locks of C++, C, Node and Python. Their jobs set `unknown` in the code.
lock:
  ttl: 30s
