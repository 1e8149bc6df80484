# The ioredis keys in files of LoopBack, deepstream and alova. On their own, as here, they count as
# alova's format, whose locks have no key prefix.
host: a               # Or `path`.
port: 6379
db: 0
connectionName: app   # The name in CLIENT LIST.

# Keys of all tools, including node-redis:
#   username, password
#   tls                                       A boolean, or a map of servername, rejectUnauthorized,
#                                             and ca, cert and key (PEM text, or lists of it).
#   connectTimeout, commandTimeout, noDelay   A timeout of 0 means the default, with a warning.
#   keepAlive, keepAliveInitialDelay          TCP keepalive. false or 0 turns it off.
#   enableOfflineQueue, disableOfflineQueue   Whether commands wait while the connection is down.
#   reconnectStrategy, reconnectionStrategy   The delay before reconnecting, or false for never.
#
# A Sentinel group:
#   sentinels, name, sentinelUsername, sentinelPassword, sentinelTLS
#   enableTLSForSentinelMode   Whether `tls` applies to the master and its replicas.
#   natMap                     Translates reported addresses (node_address).
#   role                       Must be master.
#
# A cluster:
#   nodes          URLs, or {host, port, username, password, tls}. The login defaults to that of
#                  redisOptions. `password: null` means no login.
#   redisOptions   The keys of a single server, for all servers.
#   scaleReads     `all` sets read_from_replicas, and `master` clears it. `slave` means `all`, with
#                  a warning.
#   keyPrefix      Goes before the cache's own prefix.
#   maxRedirections, natMap
#
# These are errors: `readOnly: true`; `useSRVRecords: true`; functions such as retryStrategy and
# reconnectOnError; and pfx, passphrase, crl, profile and OpenSSL engines in `tls`.
