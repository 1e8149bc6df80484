# The Redis servers, for all manifests in this folder. Adapt the addresses and the password.
# If Redis runs in Kubernetes, list each pod (redis-0.redis), never one Service for several independent servers.
# Pods read variables only at startup. To rotate the password without a restart, mount it as a file and set
# HOLDFAST_PASSWORD_FILE.
#
# Your image must contain both holdfast and your program, which runs as its child process.
# The static holdfast program works in any Linux image, including Alpine (docs/install.md).
apiVersion: v1
kind: Secret
metadata:
  name: holdfast
stringData:
  HOLDFAST_NODES: redis://:PASSWORD@a,redis://:PASSWORD@b,redis://:PASSWORD@c
