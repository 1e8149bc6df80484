# Runs a report in one of several clusters, even if another is down. The other pods wait for the result, and then
# exit with 0, or with 1 if the report has failed. If the report's pod dies, is evicted or loses its lock, a waiting
# pod or the Job's next pod starts the report again, up to twice (--recoveries). So ./report must be safe to repeat.
# Apply it in every cluster, with the same server addresses in secret.yaml. Adapt the image and ./report.
#
# With --once-per 10h, all pods that start within 5 hours belong to the same run, even those of a Job that you create
# by hand. A later pod would begin a new run, so keep activeDeadlineSeconds plus startingDeadlineSeconds below that.
# Do not add a short --wait: a pod that stops waiting exits with 75, which counts against backoffLimit.
# docs/cron.md#finishing-an-interrupted-run explains the flags.
#
# - The report is stopped after an hour (--max-hold), so that a report that hangs cannot block later runs.
#   It is also stopped if it loses its lock in an outage (docs/cron.md).
# - A report that fails or reaches --max-hold is not repeated. Further pods exit with 1, until the Job has failed.
# - While a majority of the Redis servers are unreachable, the pods keep trying until activeDeadlineSeconds is over.
# - If Redis may have lost the record of the run, the report runs anyway (--unknown run), and may be a repeat.
# - If the image's stop signal is SIGWINCH, ./report gets SIGTERM. If it is SIGQUIT, ./report gets SIGQUIT.
# - `holdfast jobs history nightly-report` shows the pod and the result of each start.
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
      backoffLimit: 4  # One pod for each recovery, and two for pods that are lost while they start or wait.
      activeDeadlineSeconds: 14400  # Three starts of up to an hour, and an hour for Kubernetes to replace pods.
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: report
              image: registry.example.com/shop:1.0
              command:
                [holdfast, run, --once-per, 10h, --recoveries, "2", --unknown, run, --ttl, 30s, --max-hold, 1h,
                 nightly-report, --, ./report]
              envFrom:
                - secretRef: {name: holdfast}
