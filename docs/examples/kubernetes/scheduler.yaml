# Runs each scheduled job on one of two replicas. Needs secret.yaml. Adapt the image and the jobs.
# Jobs run inside this container, so give it enough memory and CPU, and tzdata for zones other than UTC.
# With each change of the jobs, give the ConfigMap a new name, as Kustomize's configMapGenerator does. That starts a
# rollout, old pods keep their own file if they restart, and `kubectl rollout undo` restores the old jobs.
# Keep `group` in the jobs file. Holdfast otherwise recognizes a new version of the file by the host name, which
# changes with each deploy, and would not retire the jobs that you have removed.
#
# - A stopping pod gives its jobs --stop-timeout to finish. Keep terminationGracePeriodSeconds about 30 s longer.
#   The image's stop signal may also be SIGQUIT or SIGWINCH, as long as holdfast is process 1 and has no tty.
# - If a pod dies, its run is not repeated. The other replica takes the future runs.
# - If both were down, the first to return starts the most recent missed run.
# - A jobs file with an error fails the init container, so the rollout stops and the old pods go on.
# - A pod that has never reached Redis, as with a wrong password, is not ready, which stops the rollout too.
# - A later outage of Redis restarts no pod. For alerts, see ../job-alerts.yaml.
apiVersion: v1
kind: ConfigMap
metadata:
  name: jobs-v1
immutable: true
data:
  jobs.yaml: |
    group: shop  # Unique to this service.
    zone: Europe/Berlin
    jobs:
      nightly-report: {cron: "30 2 * * *", command: [./report], retries: 2}
      cleanup: {every: 15m, command: [./cleanup], timeout: 10m}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: scheduler
spec:
  replicas: 2
  selector:
    matchLabels: {app: scheduler}
  template:
    metadata:
      labels: {app: scheduler}
      # The Prometheus Operator ignores these. Give it a PodMonitor for the port `metrics` instead.
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9750"}
    spec:
      terminationGracePeriodSeconds: 330
      initContainers:
        - name: check
          image: registry.example.com/shop:1.0
          command: [holdfast, schedule, --check, /etc/jobs/jobs.yaml]
          envFrom:
            - secretRef: {name: holdfast}
          volumeMounts:
            - {name: jobs, mountPath: /etc/jobs}
      containers:
        - name: scheduler
          image: registry.example.com/shop:1.0
          command: [holdfast, schedule, --listen, ":9750", --stop-timeout, 5m, --prefix-output, /etc/jobs/jobs.yaml]
          ports:
            - {name: metrics, containerPort: 9750}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            timeoutSeconds: 5
          livenessProbe:  # A restart also ends the running jobs, so it waits for a minute of failures.
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          envFrom:
            - secretRef: {name: holdfast}
          volumeMounts:
            - {name: jobs, mountPath: /etc/jobs}
      volumes:
        - name: jobs
          configMap: {name: jobs-v1}
