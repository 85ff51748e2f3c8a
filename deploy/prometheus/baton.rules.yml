# Alerts for Baton. docs/monitoring.md says for each what it means and what to do.
groups:
  - name: baton
    rules:
      - alert: BatonServerDown
        expr: up{job="baton"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Baton server {{ $labels.instance }} does not answer."
          runbook: docs/monitoring.md#batonserverdown

      # These two stay silent while all waiting is healthy, as that of a filling batch.
      - alert: BatonQueueWithoutProgress
        expr: |
          max by (namespace, queue) (baton_queue_jobs{state="queued"}) > 0
            and max by (namespace, queue) (baton_queue_jobs{state="running"}) == 0
            and max by (namespace, queue) (baton_queue_is_paused) == 0
            unless on () max(baton_risks{kind=~"worker_missing|queue_behind|code_version_missing|template_mismatch|check_failed"}) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Queue {{ $labels.queue }} ({{ $labels.namespace }}): {{ $value }} jobs wait, and none runs."
          runbook: docs/monitoring.md#batonqueuewithoutprogress

      - alert: BatonQueueFallsBehind
        expr: |
          max by (namespace, queue) (baton_queue_oldest_age_seconds) > 300
            and max by (namespace, queue) (deriv(baton_queue_oldest_age_seconds[10m])) > 0
            and max by (namespace, queue) (baton_queue_is_paused) == 0
            unless on () max(baton_risks{kind=~"worker_missing|queue_behind|code_version_missing|template_mismatch|check_failed"}) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Queue {{ $labels.queue }} ({{ $labels.namespace }}): the oldest job waits for {{ $value | humanizeDuration }}, and longer all the time."
          runbook: docs/monitoring.md#batonqueuefallsbehind

      - alert: BatonDeadJobs
        expr: sum(increase(baton_dlq_movements_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} jobs died in the last 10 minutes."
          runbook: docs/monitoring.md#batondeadjobs

      - alert: BatonUnresolvedSteps
        expr: max(baton_unresolved_steps) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanize }} steps are unresolved: their effects may remain."
          runbook: docs/monitoring.md#batonunresolvedsteps

      - alert: BatonCodeVersionMissing
        expr: max(baton_pinned_runs_without_worker) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} runs are pinned to a code version that no worker has."
          runbook: docs/monitoring.md#batoncodeversionmissing

      - alert: BatonScheduleLate
        expr: max(baton_schedule_lateness_seconds) > 30
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A schedule has been due for {{ $value | humanizeDuration }}."
          runbook: docs/monitoring.md#batonschedulelate

      - alert: BatonLoopStalled
        # Without its database every loop of a server stalls.
        expr: baton_loop_lag_seconds > 120 unless on (instance) baton_database_is_available == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The loop {{ $labels.loop }} on {{ $labels.instance }} is {{ $value | humanizeDuration }} behind."
          runbook: docs/monitoring.md#batonloopstalled

      - alert: BatonItemsSetAside
        expr: max by (loop, state) (baton_set_aside_items) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The loop {{ $labels.loop }} has quarantined {{ $value }} items."
          runbook: docs/monitoring.md#batonitemssetaside

      - alert: BatonEffectsAtRisk
        expr: max by (kind) (baton_risks_by_harm{harm="effects", kind!~"step_unresolved"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "An effect may be wrong, missing or doubled: {{ $labels.kind }}."
          runbook: docs/monitoring.md#batoneffectsatrisk

      - alert: BatonWorkStalled
        # Without the kinds that have an alert of their own.
        expr: |
          max by (kind) (baton_risks_by_harm{harm="stalled",
            kind!~"queue_behind|code_version_missing|loop_stalled|item_set_aside|database_unwritable|events_held"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Work does not move: {{ $labels.kind }}."
          runbook: docs/monitoring.md#batonworkstalled

      - alert: BatonWorkAtRisk
        # Without the kinds that sound deployments cause, and those that have another alert.
        expr: |
          max by (kind) (baton_risks{
            kind!~"attempt_lost|channel_deleted|subscription_gap",
            kind!~"jobs_dead|runs_failed|queue_behind|step_unresolved|code_version_missing|loop_stalled|item_set_aside|item_given_up|vacuum_held"}) > 0
            unless on (kind) baton_risks_by_harm{harm=~"effects|stalled"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Work may be lost, doubled or stuck: {{ $labels.kind }}."
          runbook: docs/monitoring.md#batonworkatrisk

      - alert: BatonDatabaseRefusesWrites
        expr: baton_database_accepts_writes == 0 unless on (instance) baton_database_is_available == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "PostgreSQL refuses the writes of Baton server {{ $labels.instance }}. Its disk may be full."
          runbook: docs/monitoring.md#batondatabaserefuseswrites

      - alert: BatonEventsHeld
        expr: max(baton_events_held_seconds) > 60
        for: 4m
        labels: { severity: critical }
        annotations:
          summary: "An open transaction has held back events and notifications for {{ $value | humanizeDuration }}."
          runbook: docs/monitoring.md#batoneventsheld

      - alert: BatonDatabaseUnavailable
        expr: baton_database_is_available == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Baton server {{ $labels.instance }} does not reach its database."
          runbook: docs/monitoring.md#batondatabaseunavailable

      - alert: BatonDatabaseConnectionsScarce
        expr: max(baton_database_backends{state="used"}) / max(baton_database_backends{state="max"}) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of PostgreSQL's connections are used."
          runbook: docs/monitoring.md#batondatabaseconnectionsscarce

      - alert: BatonOldSnapshot
        expr: max(baton_database_oldest_snapshot_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A transaction has been open for {{ $value | humanizeDuration }}. Tables grow until it ends."
          runbook: docs/monitoring.md#batonoldsnapshot

      - alert: BatonTransactionIdsScarce
        expr: max(baton_database_transaction_age) > 1.2e9
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "PostgreSQL has not frozen old rows for {{ $value | humanize }} transactions."
          runbook: docs/monitoring.md#batontransactionidsscarce

      - alert: BatonCertificateExpires
        expr: min by (instance) (baton_certificate_expires_at_seconds) - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook: docs/monitoring.md#batoncertificateexpires
