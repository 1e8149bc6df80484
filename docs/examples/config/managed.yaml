# Locks and jobs on a managed service: a master with a replica behind one address, which may also be your cache.
# Save this file as /etc/holdfast.yaml on every host, or pass it with --config. Then run `holdfast doctor`.
# The libraries do not read that path by default, so also set HOLDFAST_CONFIG=/etc/holdfast.yaml for them.

# The service's primary endpoint. With TLS and a password: rediss://:PASSWORD@HOST:PORT
nodes: [redis://primary.example:6379]

# After a failover, no lock is extended for 12 s, and none is granted for 42 s.
program:
  # Commands and jobs keep their locks, if the service switches within 4 s. For each further second, add 1.5 s to both
  # TTLs in this file, and set maxTtl to the same value. That also lengthens the 42 s.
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

# Holdfast warns if the server lacks min-replicas-to-write, because a master that is cut off could then grant a lock a
# second time. With one replica, that setting stops all writes whenever the replica is down. Add a second replica, or
# accept the risk:
# acknowledgedWarnings: [fail-over]
