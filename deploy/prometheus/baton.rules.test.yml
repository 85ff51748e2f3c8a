# promtool test rules baton.rules.test.yml
rule_files:
  - baton.rules.yml

evaluation_interval: 1m

tests:
  - name: a queue whose jobs wait while none runs
    interval: 1m
    input_series:
      - series: baton_queue_jobs{namespace="default",queue="mail",state="queued"}
        values: 3x20
      - series: baton_queue_jobs{namespace="default",queue="mail",state="running"}
        values: 0x20
      - series: baton_queue_is_paused{namespace="default",queue="mail"}
        values: 0x20
      # A paused queue waits on purpose.
      - series: baton_queue_jobs{namespace="default",queue="night",state="queued"}
        values: 3x20
      - series: baton_queue_jobs{namespace="default",queue="night",state="running"}
        values: 0x20
      - series: baton_queue_is_paused{namespace="default",queue="night"}
        values: 1x20
    alert_rule_test:
      - { eval_time: 4m, alertname: BatonQueueWithoutProgress, exp_alerts: [] }
      - eval_time: 6m
        alertname: BatonQueueWithoutProgress
        exp_alerts:
          - exp_labels: { severity: critical, namespace: default, queue: mail }
            exp_annotations:
              summary: "Queue mail (default): 3 jobs wait, and none runs."
              runbook: docs/monitoring.md#batonqueuewithoutprogress

  - name: a batch that fills, until its worker leaves
    interval: 1m
    input_series:
      - series: baton_queue_jobs{namespace="default",queue="mail",state="queued"}
        values: 3x20
      - series: baton_queue_jobs{namespace="default",queue="mail",state="running"}
        values: 0x20
      - series: baton_queue_is_paused{namespace="default",queue="mail"}
        values: 0x20
      - series: baton_risks{kind="worker_missing"}
        values: 0x10 1x9
    alert_rule_test:
      - { eval_time: 10m, alertname: BatonQueueWithoutProgress, exp_alerts: [] }
      - eval_time: 17m
        alertname: BatonQueueWithoutProgress
        exp_alerts:
          - exp_labels: { severity: critical, namespace: default, queue: mail }
            exp_annotations:
              summary: "Queue mail (default): 3 jobs wait, and none runs."
              runbook: docs/monitoring.md#batonqueuewithoutprogress

  - name: a queue whose oldest job gets older
    interval: 1m
    input_series:
      - series: baton_queue_oldest_age_seconds{namespace="default",queue="mail"}
        values: 0+60x40
      - series: baton_queue_is_paused{namespace="default",queue="mail"}
        values: 0x40
      # Slow, but it keeps up.
      - series: baton_queue_oldest_age_seconds{namespace="default",queue="video"}
        values: 600x40
      - series: baton_queue_is_paused{namespace="default",queue="video"}
        values: 0x40
    alert_rule_test:
      - { eval_time: 10m, alertname: BatonQueueFallsBehind, exp_alerts: [] }
      - eval_time: 20m
        alertname: BatonQueueFallsBehind
        exp_alerts:
          - exp_labels: { severity: warning, namespace: default, queue: mail }
            exp_annotations:
              summary: "Queue mail (default): the oldest job waits for 20m 0s, and longer all the time."
              runbook: docs/monitoring.md#batonqueuefallsbehind

  - name: dead jobs
    interval: 1m
    input_series:
      - series: baton_dlq_movements_total{instance="one"}
        values: 0x10 2x30
    alert_rule_test:
      - { eval_time: 10m, alertname: BatonDeadJobs, exp_alerts: [] }
      - eval_time: 15m
        alertname: BatonDeadJobs
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 2 jobs died in the last 10 minutes.
              runbook: docs/monitoring.md#batondeadjobs
      - { eval_time: 30m, alertname: BatonDeadJobs, exp_alerts: [] }

  - name: a stalled loop, one that only lacks its database, and quarantined items
    interval: 1m
    input_series:
      - series: baton_loop_lag_seconds{instance="one",loop="timers"}
        values: 0 0 180x10
      - series: baton_loop_lag_seconds{instance="two",loop="timers"}
        values: 0 0 180x10
      - series: baton_database_is_available{instance="one"}
        values: 1x12
      - series: baton_database_is_available{instance="two"}
        values: 0x12
      - series: baton_set_aside_items{instance="one",loop="ticks",state="retried"}
        values: _ _ 2x10
    alert_rule_test:
      - { eval_time: 1m, alertname: BatonLoopStalled, exp_alerts: [] }
      - { eval_time: 1m, alertname: BatonItemsSetAside, exp_alerts: [] }
      - eval_time: 4m
        alertname: BatonLoopStalled
        exp_alerts:
          - exp_labels: { severity: critical, instance: one, loop: timers }
            exp_annotations:
              summary: The loop timers on one is 3m 0s behind.
              runbook: docs/monitoring.md#batonloopstalled
      - eval_time: 4m
        alertname: BatonItemsSetAside
        exp_alerts:
          - exp_labels: { severity: warning, loop: ticks, state: retried }
            exp_annotations:
              summary: The loop ticks has quarantined 2 items.
              runbook: docs/monitoring.md#batonitemssetaside

  - name: work at risk
    interval: 1m
    input_series:
      - series: baton_risks{instance="one",kind="undelivered"}
        values: 2x10
      - series: baton_risks{instance="one",kind="jobs_dead"}
        values: 1x10
      - series: baton_risks{instance="one",kind="channel_deleted"}
        values: 1x10
    alert_rule_test:
      - { eval_time: 1m, alertname: BatonWorkAtRisk, exp_alerts: [] }
      - eval_time: 6m
        alertname: BatonWorkAtRisk
        exp_alerts:
          - exp_labels: { severity: warning, kind: undelivered }
            exp_annotations:
              summary: "Work may be lost, doubled or stuck: undelivered."
              runbook: docs/monitoring.md#batonworkatrisk

  - name: each risk raises one alert, by its harm
    interval: 1m
    input_series:
      - series: baton_risks{instance="one",kind="jobs_in_doubt"}
        values: 1x10
      - series: baton_risks_by_harm{instance="one",harm="effects",kind="jobs_in_doubt"}
        values: 1x10
      - series: baton_risks{instance="one",kind="schedule_stalled"}
        values: 1x10
      - series: baton_risks_by_harm{instance="one",harm="stalled",kind="schedule_stalled"}
        values: 1x10
      - series: baton_risks{instance="one",kind="jobs_failing"}
        values: 1x10
      - series: baton_risks_by_harm{instance="one",harm="failures",kind="jobs_failing"}
        values: 1x10
      - series: baton_database_accepts_writes{instance="one"}
        values: 0x10
      - series: baton_events_held_seconds{instance="one"}
        values: 300x10
    alert_rule_test:
      - eval_time: 6m
        alertname: BatonEffectsAtRisk
        exp_alerts:
          - exp_labels: { severity: critical, kind: jobs_in_doubt }
            exp_annotations:
              summary: "An effect may be wrong, missing or doubled: jobs_in_doubt."
              runbook: docs/monitoring.md#batoneffectsatrisk
      - eval_time: 6m
        alertname: BatonWorkStalled
        exp_alerts:
          - exp_labels: { severity: critical, kind: schedule_stalled }
            exp_annotations:
              summary: "Work does not move: schedule_stalled."
              runbook: docs/monitoring.md#batonworkstalled
      - eval_time: 6m
        alertname: BatonWorkAtRisk
        exp_alerts:
          - exp_labels: { severity: warning, kind: jobs_failing }
            exp_annotations:
              summary: "Work may be lost, doubled or stuck: jobs_failing."
              runbook: docs/monitoring.md#batonworkatrisk
      - eval_time: 6m
        alertname: BatonDatabaseRefusesWrites
        exp_alerts:
          - exp_labels: { severity: critical, instance: one }
            exp_annotations:
              summary: "PostgreSQL refuses the writes of Baton server one. Its disk may be full."
              runbook: docs/monitoring.md#batondatabaserefuseswrites
      - eval_time: 6m
        alertname: BatonEventsHeld
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "An open transaction has held back events and notifications for 5m 0s."
              runbook: docs/monitoring.md#batoneventsheld

  - name: a late schedule, and a server without its database
    interval: 1m
    input_series:
      - series: baton_schedule_lateness_seconds{instance="one"}
        values: 0 0 60x10
      - series: baton_database_is_available{instance="one",job="baton"}
        values: 1 1 0x10
      - series: up{instance="one",job="baton"}
        values: 1 1 0x10
    alert_rule_test:
      - { eval_time: 1m, alertname: BatonScheduleLate, exp_alerts: [] }
      - eval_time: 4m
        alertname: BatonScheduleLate
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: A schedule has been due for 1m 0s.
              runbook: docs/monitoring.md#batonschedulelate
      - eval_time: 4m
        alertname: BatonDatabaseUnavailable
        exp_alerts:
          - exp_labels: { severity: critical, instance: one, job: baton }
            exp_annotations:
              summary: Baton server one does not reach its database.
              runbook: docs/monitoring.md#batondatabaseunavailable
      - eval_time: 4m
        alertname: BatonServerDown
        exp_alerts:
          - exp_labels: { severity: critical, instance: one, job: baton }
            exp_annotations:
              summary: Baton server one does not answer.
              runbook: docs/monitoring.md#batonserverdown

  - name: the health of the database
    interval: 1m
    input_series:
      - series: baton_database_backends{state="used"}
        values: 95x10
      - series: baton_database_backends{state="max"}
        values: 100x10
      - series: baton_database_oldest_snapshot_seconds
        values: 7200x10
      - series: baton_database_transaction_age
        values: 1500000000x10
    alert_rule_test:
      - eval_time: 6m
        alertname: BatonDatabaseConnectionsScarce
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 95% of PostgreSQL's connections are used.
              runbook: docs/monitoring.md#batondatabaseconnectionsscarce
      - eval_time: 6m
        alertname: BatonOldSnapshot
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: A transaction has been open for 2h 0m 0s. Tables grow until it ends.
              runbook: docs/monitoring.md#batonoldsnapshot
      - eval_time: 6m
        alertname: BatonTransactionIdsScarce
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: PostgreSQL has not frozen old rows for 1.5G transactions.
              runbook: docs/monitoring.md#batontransactionidsscarce

  - name: a certificate that expires in 10 days, and one that lasts
    interval: 1m
    input_series:
      - series: baton_certificate_expires_at_seconds{instance="one"}
        values: 864000x10
      - series: baton_certificate_expires_at_seconds{instance="two"}
        values: 8640000x10
    alert_rule_test:
      - eval_time: 0m
        alertname: BatonCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: one }
            exp_annotations:
              summary: The certificate of one expires in 10d 0h 0m 0s.
              runbook: docs/monitoring.md#batoncertificateexpires

  - name: a code version with runs and no worker
    interval: 1m
    input_series:
      - series: baton_pinned_runs_without_worker{instance="one"}
        values: 3x10
    alert_rule_test:
      - eval_time: 2m
        alertname: BatonCodeVersionMissing
      - eval_time: 6m
        alertname: BatonCodeVersionMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 3 runs are pinned to a code version that no worker has.
              runbook: docs/monitoring.md#batoncodeversionmissing

  - name: steps that stay unresolved
    interval: 1m
    input_series:
      - series: baton_unresolved_steps{instance="one"}
        values: 2x10
    alert_rule_test:
      - eval_time: 2m
        alertname: BatonUnresolvedSteps
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "2 steps are unresolved: their effects may remain."
              runbook: docs/monitoring.md#batonunresolvedsteps
