# Prometheus alert rules for the metrics of the libraries, which docs/reference/monitoring.md lists.
# Each client reports its own view, so the rules also detect a host that cannot reach the servers.
# The durations assume the default max_ttl of 30 s. `for` must be longer than the quarantine, which
# is the time that a restarted server waits before it grants locks again.
groups:
  - name: holdfast-locks
    rules:
      - alert: HoldfastNoQuorum
        expr: holdfast_nodes_voting < holdfast_quorum
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gets no locks: too few nodes vote. Run holdfast doctor."

      # This rule never fires with one or two servers, because such a setup has no spare node.
      - alert: HoldfastNoSpareNode
        expr: holdfast_nodes_voting == holdfast_quorum and holdfast_nodes > holdfast_quorum
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses its quorum if one more node stops. Run holdfast doctor."

      - alert: HoldfastLocksLost
        expr: increase(holdfast_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost locks that it held."

      # Choose a limit that your callers can bear. Exclude the labels of locks whose waits are meant
      # to be long, such as a leader's.
      - alert: HoldfastSlowWaits
        expr: >
          histogram_quantile(0.99,
            sum by (job, lock_label, le) (rate(holdfast_wait_seconds_bucket[5m]))) > 2.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} waits long for locks. Run holdfast top --sort waiting."

      # Locks have no time limit by default, so this rule covers only those for which you set max_hold.
      - alert: HoldfastHoldNearLimit
        expr: increase(holdfast_near_max_hold_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has held a lock for over 80 % of its max_hold. Run holdfast top."

      - alert: HoldfastClientRefused
        expr: increase(holdfast_refused_total{reason="other"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The servers refuse the login or the settings of {{ $labels.instance }}."

      # This rule also fires, for up to a day, after all candidates have exited. If several Holdfast
      # installations use the same lock name, add the label that identifies the installation to
      # both `by` clauses.
      - alert: HoldfastNoLeader
        expr: >
          max by (lock_name) (max_over_time(holdfast_leader_leading[1d]))
          unless max by (lock_name) (holdfast_leader_leading) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Nobody leads {{ $labels.lock_name }}."
