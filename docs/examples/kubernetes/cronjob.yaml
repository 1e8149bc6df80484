# Runs a report in one of several clusters, even if another is down. The other pods exit with 0, or with 1 if
# the report has already failed.
# Apply it in every cluster, with the same server addresses in secret.yaml. Adapt the image and ./report.
#
# --once-per 30m covers pods that try up to 15 minutes apart: 5 each for the starting deadline, the pod's startup and
# --wait. Read docs/cron.md#once-per-period before you raise it.
# Keep backoffLimit at 0: a second pod would not repeat the report, and one after 15 minutes would begin a new run.
# Retry inside ./report, or use scheduler.yaml.
#
# - The report is stopped after an hour (--max-hold), so that a report that hangs cannot block later runs.
#   It is also stopped if it loses its lock in an outage (docs/cron.md).
# - If the report fails or its pod dies, that Job fails, and no other cluster repeats it.
# - If a majority of the Redis servers are unreachable, new or just emptied, the pods exit with 69 without a report.
# - If the image's stop signal is SIGWINCH, ./report gets SIGTERM. If it is SIGQUIT, ./report gets SIGQUIT.
# - `holdfast jobs history nightly-report` shows the pod and the result.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nightly-report
spec:
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  startingDeadlineSeconds: 300
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 4500  # Ends a pod that cannot start. Keep it 15 minutes above --max-hold.
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: report
              image: registry.example.com/shop:1.0
              command:
                [holdfast, run, --once-per, 30m, --wait, 5m, --ttl, 30s, --max-hold, 1h, nightly-report, --, ./report]
              envFrom:
                - secretRef: {name: holdfast}
