# Keeps one worker active and one on standby. `replicas: 1` is not enough, because a rollout can run two pods.
# Needs secret.yaml. Adapt the image and ./worker, which must stay in the foreground and exit on SIGTERM.
# Do not probe the worker: a liveness probe would restart the standby, and a readiness probe would block rollouts.
# If late writes would do harm, check HOLDFAST_FENCE (docs/guarantees.md#fencing-tokens).
#
# - A stopping pod forwards SIGTERM to the worker alone, so that its children can finish their tasks. It keeps the lock
#   until all of them have exited, or Kubernetes kills them after 60 s.
# - If the image's stop signal is SIGWINCH, ./worker gets SIGTERM. If it is SIGQUIT, ./worker gets SIGQUIT.
# - The standby takes over immediately if the worker crashes, and within 30 s if its host does.
# - A pod that loses a majority of the Redis servers stops its worker (SIGKILL after 5 s), and becomes a standby.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  replicas: 2
  selector:
    matchLabels: {app: worker}
  template:
    metadata:
      labels: {app: worker}
    spec:
      terminationGracePeriodSeconds: 60
      containers:
        - name: worker
          image: registry.example.com/shop:1.0
          command: [holdfast, elect, --ttl, 30s, --grace, 5s, --signal-command-only, "shop:worker", --, ./worker]
          envFrom:
            - secretRef: {name: holdfast}
