# The options of node-redis's createClient, createCluster or createSentinel.
url: redis://a                    # Overrides the other keys.
# `socket` takes host and port, or path; the keys of all tools (ioredis.yaml); and those of `tls`.
socket: {connectTimeout: 5000}
database: 0
name: app                         # The name in CLIENT LIST.
keyPrefix: "app:"                 # The cache's prefix.
pingInterval: 10000               # Sets ping_interval.
commandsQueueMaxLength: 1000      # Sets max_queued.
commandOptions: {timeout: 2000}   # Sets command_timeout.

# A cluster:
#   rootNodes                Some servers. Only their address, login and use of TLS count.
#   defaults                 The settings for all servers.
#   useReplicas              Sets read_from_replicas.
#   maxCommandRedirections   Sets max_redirections.
#   nodeAddressMap           Sets node_address.
#
# A Sentinel group:
#   sentinelRootNodes, name  The Sentinels, and the master's name.
#   nodeClientOptions        The settings for the master and its replicas.
#   sentinelClientOptions    The login and TLS settings for the Sentinels.
#
# These are errors: modules, scripts, functions, credentialsProvider and `readonly: true`.
