# The options of alova's Redis storage adapter. Name a server or Sentinel group with the keys in
# ioredis.yaml, or a cluster with `nodes` and `options`.
host: a

# These are the defaults. Times are in milliseconds.
keyPrefix: "alova:"   # The cache's prefix. Locks have none, as in alova.
redlockTTL: 5000      # The TTL of locks.
redlockOptions:
  retryCount: 10      # -1 means no limit. With a limit, waiters poll instead of queueing.
  retryDelay: 200
  retryJitter: 100
  driftFactor: 0.01
  db: 0               # The database of the locks.
atomize:
  channel: default    # The lock's name.
  timeout: 5000       # The longest wait.
  interval: 100       # The delay between retries.

# These are errors: redlockFilter, and an automaticExtensionThreshold other than 500.
