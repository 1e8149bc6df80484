# Migrates the database from one pod at a time. Needs secret.yaml. Adapt the image and ./migrate.
# Every pod runs ./migrate, so it must skip applied migrations. It may take longer than the TTL.
#
# - If it fails, or the wait ends (status 75), Kubernetes restarts the init container.
# - A stopping pod forwards SIGTERM to ./migrate alone, and keeps the lock until its children have exited too.
# - If the image's stop signal is SIGWINCH, ./migrate gets SIGTERM. If it is SIGQUIT, ./migrate gets SIGQUIT.
# - If the host crashes, the next pod migrates within 30 s.
# - Without a majority of the Redis servers, new pods cannot start, and a running migration is stopped.
#   Use transactions: stopping ./migrate does not always cancel a statement that the database is executing.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      initContainers:
        - name: migrate
          image: registry.example.com/shop:1.0
          command: [holdfast, run, --wait, 15m, --ttl, 30s, --signal-command-only, "shop:migrate", --, ./migrate]
          envFrom:
            - secretRef: {name: holdfast}
      containers:
        - name: shop
          image: registry.example.com/shop:1.0
