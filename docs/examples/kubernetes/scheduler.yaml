# Runs each scheduled job on one of two replicas. Needs secret.yaml. Adapt the image and the jobs.
# Jobs run inside this container, so give it enough memory and CPU, and tzdata for zones other than UTC.
# The scheduler does not watch the file: after a change, run `kubectl rollout restart deployment/scheduler`.
#
# - A stopping pod gives its jobs --stop-timeout to finish. Keep terminationGracePeriodSeconds about 30 s longer.
# - If a pod dies, its run is not repeated. The other replica takes the future runs.
# - If both were down, the first to return starts the most recent missed run.
apiVersion: v1
kind: ConfigMap
metadata:
  name: jobs
data:
  jobs.yaml: |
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
    spec:
      terminationGracePeriodSeconds: 330
      containers:
        - name: scheduler
          image: registry.example.com/shop:1.0
          command: [holdfast, schedule, --stop-timeout, 5m, --prefix-output, /etc/jobs/jobs.yaml]
          envFrom:
            - secretRef: {name: holdfast}
          volumeMounts:
            - {name: jobs, mountPath: /etc/jobs}
      volumes:
        - name: jobs
          configMap: {name: jobs}
