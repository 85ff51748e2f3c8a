# What every worker must do on the wire: the rules of docs/protocol.md. README.md explains the steps.
- name: reports how each handler has ended
  steps:
    - hello:
        { connection: 1, slots: 10, queues: [default], held: [], automaticPrefetch: { lost: [] } }
    - welcome: {}
    - jobs:
        [
          { jobId: a, input: { result: { text: "é😀\0", list: [1.5, null] } } },
          { jobId: b, input: { error: error } },
        ]
    - outcomes:
        - { jobId: a, attempt: 1, kind: succeeded, result: { text: "é😀\0", list: [1.5, null] } }
        - { jobId: b, kind: retry, error: { message: boom } }
    - jobs: [{ jobId: c, input: { error: fatal } }, { jobId: d, input: { error: retry_after } }]
    - outcomes:
        [
          { kind: failed, error: { code: declined } },
          { kind: retry, delayMs: 2000, error: { code: RetryAfter } },
        ]
    - jobs: [{ jobId: e, input: { error: snooze } }, { jobId: f, input: { error: rate_limited } }]
    - outcomes:
        [
          { kind: snoozed, delayMs: 3000, closesLimits: false },
          { kind: snoozed, delayMs: 4000, closesLimits: true },
        ]
    - jobs: [{ jobId: g, input: { error: cancelled } }, { jobId: h, input: { size: 1100000 } }]
    - outcomes: [{ kind: cancelled }, { kind: failed, error: { code: payload_too_large } }]
    - jobs:
        [{ jobId: i, input: { size: many } }, { jobId: j, text: "{" }, { jobId: k, task: other }]
    - outcomes:
        - { kind: failed, error: { code: invalid_input } }
        - { kind: failed, error: { code: invalid_input } }
        - { kind: failed, error: { code: task_not_found } }
  starts: [a 1, b 1, c 1, d 1, e 1, f 1, g 1, h 1]

- name: sends logs and progress before the outcome
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, attempt: 2, input: { log: half } }]
    - outcomes: [{ kind: succeeded }]
    - before:
        {
          logs:
            {
              entries:
                [{ jobId: a, attempt: 2, level: warn, message: half, fields: { attempt: 2 } }],
            },
        }
    - before: { progress: { reports: [{ jobId: a, attempt: 2, value: half }] } }
  starts: [a 2]

- name: counts connections, keeps handlers running, and resends only unacknowledged outcomes
  steps:
    - hello: { connection: 1 }
    - cut: true
    - hello: { connection: 2 }
    - welcome: {}
    - jobs: [{ jobId: a }]
    - outcomes: [{ jobId: a }]
    - jobs: [{ jobId: b, input: { result: 7 } }, { jobId: c, input: { wait: obey } }]
    - unacknowledged: [{ jobId: b }]
    - started: c 1
    - send: { goodbye: { reason: shutting_down } }
    - cut: true
    - hello:
        { connection: 3, held: [{ jobId: b, isRunning: false }, { jobId: c, isRunning: true }] }
    - welcome: {}
    - outcomes: [{ jobId: b, result: 7, sequence: 1 }]
    - release: c
    - outcomes: [{ jobId: c, kind: succeeded, sequence: 2 }]
  starts: [a 1, b 1, c 1]

- name: takes the cluster's default lease once, and asks for it from then on
  steps:
    - hello: { leaseMs: 0 }
    - welcome: { defaultLeaseMs: 600000 }
    - jobs: [{ jobId: a }]
    - outcomes: [{ jobId: a }]
    - cut: true
    - hello: { leaseMs: 600000 }
    - welcome: {}
  starts: [a 1]

- name: takes one acknowledgement for several messages
  steps:
    - welcome: {}
    - jobs: [{ jobId: a }]
    - unacknowledged: [{ sequence: 1 }]
    - jobs: [{ jobId: b }]
    - unacknowledged: [{ sequence: 2 }]
    - send: { outcomesAck: { sequence: 2, earlierCount: 1 } }
  starts: [a 1, b 1]

- name: abandons stale attempts without an outcome
  worker: { slots: 1, prefetch: 1 }
  steps:
    - welcome: {}
    - jobs: [{ jobId: a }]
    - unacknowledged: [{ jobId: a }]
    - jobs: [{ jobId: b, input: { wait: finish } }, { jobId: c }]
    - started: b 1
    - cut: true
    - welcome:
        { stale: [{ jobId: a, attempt: 1 }, { jobId: b, attempt: 1 }, { jobId: c, attempt: 1 }] }
    - jobs: [{ jobId: d, input: { wait: finish } }, { jobId: e, input: { wait: ignore } }]
    - started: d 1
    - stop: { jobId: d, reason: stale_lease }
    - started: e 1
    - stop: { jobId: e, reason: of_a_newer_server }
  starts: [a 1, b 1, d 1, e 1]

- name: runs a repeated attempt once, and starts no newer one beside its handler
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, attempt: 2, input: { wait: finish } }]
    - started: a 2
    - jobs: [{ jobId: a, attempt: 2 }, { jobId: a, attempt: 1 }, { jobId: a, attempt: 3 }]
    - unacknowledged: [{ attempt: 3, kind: snoozed, delayMs: 2000 }]
    - jobs: [{ jobId: a, attempt: 3 }]
    - send: { outcomesAck: { sequence: 1 } }
  starts: [a 2]

- name: stops handlers, and frees the slot of one that does not end
  worker: { slots: 1, prefetch: 4 }
  steps:
    - welcome: {}
    - jobs:
        - { jobId: a, input: { wait: obey } }
        - { jobId: b, input: { wait: finish, result: 1 } }
        - { jobId: c, input: { wait: ignore } }
        - { jobId: d, input: { wait: obey } }
        - { jobId: e }
        - { jobId: f }
    - outcomes: [{ jobId: f, kind: snoozed, delayMs: 0 }]
    - stop: { jobId: e, reason: cancelled }
    - outcomes: [{ jobId: e, kind: cancelled, durationMs: 0 }]
    - started: a 1
    - stop: { jobId: a, attempt: 2, reason: timed_out }
    - stop: { jobId: a, reason: cancelled }
    - outcomes: [{ jobId: a, kind: cancelled }]
    - started: b 1
    - stop: { jobId: b, reason: cancelled }
    - outcomes: [{ jobId: b, kind: succeeded, result: 1 }]
    - started: c 1
    - stop: { jobId: c, reason: timed_out, graceMs: 100 }
    - stop: { jobId: c, reason: cancelled }
    - outcomes: [{ jobId: c, kind: timed_out }]
    - started: d 1
    - stop: { jobId: d, reason: deadline_exceeded }
    - outcomes: [{ jobId: d, kind: timed_out, error: { code: deadline_exceeded } }]
  starts: [a 1, b 1, c 1, d 1]

- name: does not start a job whose deadline has passed while it waited
  worker: { slots: 1, prefetch: 2 }
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, input: { wait: obey }, deadlineMs: 600000 }, { jobId: b, deadlineMs: 1 }]
    - started: a 1
    - release: a
    - outcomes: [{ jobId: a, kind: succeeded }, { jobId: b, kind: snoozed, delayMs: 100 }]
  starts: [a 1]

- name: returns an at-most-once job that is stopped while it waited
  worker: { slots: 1, prefetch: 1 }
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, input: { wait: obey } }, { jobId: b, isAtMostOnce: true }]
    - started: a 1
    - stop: { jobId: b, reason: deadline_exceeded }
    - outcomes: [{ jobId: b, kind: snoozed, delayMs: 0, isUnstarted: true }]
    - release: a
    - outcomes: [{ jobId: a, kind: succeeded }]
  starts: [a 1]

- name: aborts a handler that asks for it when the lease expires, and drops its result
  worker: { slots: 1, prefetch: 1 }
  steps:
    - welcome: { leaseMs: 7000, heartbeatIntervalMs: 1750 }
    - jobs: [{ jobId: a }]
    - outcomes: [{ jobId: a }]
    - jobs: [{ jobId: b, input: { wait: finish, result: 1 } }, { jobId: c }]
    - started: b 1
    - grant: 0
    # The job that waits for a slot goes back, because the server would count its timeout.
    - unacknowledged:
        [{ jobId: b, kind: lost, error: { code: lease_lost } }, { jobId: c, kind: snoozed }]
    - cut: true
    - hello: { held: [{ jobId: b, isRunning: false }, { jobId: c, isRunning: false }] }
    - welcome: { stale: [{ jobId: b, attempt: 1 }] }
    - outcomes: [{ jobId: c, kind: snoozed }]
  starts: [a 1, b 1]

- name: keeps other attempts when the lease expires, and their results count
  steps:
    - welcome: { leaseMs: 7000, heartbeatIntervalMs: 1750 }
    - jobs:
        - { jobId: a, input: { wait: obey } }
        - { jobId: b, task: outlast, input: { wait: obey, result: 1 } }
    - started: a 1
    - started: b 1
    - grant: 0
    - outcomes: [{ jobId: a, kind: lost }]
    - cut: true
    - hello: { held: [{ jobId: b, isRunning: true }] }
    - welcome: { leaseMs: 0 }
    - release: b
    - outcomes: [{ jobId: b, kind: succeeded, result: 1 }]
  starts: [a 1, b 1]

- name: renews its lease outside the stream, also when a call gets no answer
  steps:
    - welcome: { leaseMs: 7000, heartbeatIntervalMs: 1750 }
    - jobs: [{ jobId: a, input: { wait: obey } }]
    - started: a 1
    - grant: 0
    - renewal: null
    - repeat: [4, [{ renewal: 7000 }]]
    - release: a
    - outcomes: [{ jobId: a, kind: succeeded }]
  starts: [a 1]

- name: does not take a renewal for a lease that has expired
  steps:
    - welcome: { leaseMs: 0, heartbeatIntervalMs: 1750 }
    - jobs: [{ jobId: a }]
    - repeat: [2, [{ renewal: 7000 }]]
    - stop: { jobId: a, reason: stale_lease }
  starts: []

- name: waits longer for the Welcome of a server that has sent its headers
  steps:
    - welcome: {}
    - jobs: [{ jobId: a }]
    - outcomes: [{ jobId: a }]
    - cut: true
    - hello: { connection: 2 }
    - queue: 4000
    - welcome: {}
    - jobs: [{ jobId: b }]
    - outcomes: [{ jobId: b }]
  starts: [a 1, b 1]

- name: counts the time in which it was suspended
  steps:
    - welcome: { leaseMs: 7000, heartbeatIntervalMs: 1750 }
    - jobs: [{ jobId: a, input: { wait: obey } }]
    - started: a 1
    - suspend: 7500
    - outcomes: [{ jobId: a, kind: lost }]
  starts: [a 1]

- name: starts nothing without a lease
  steps:
    - welcome: { leaseMs: 0, heartbeatIntervalMs: 1750 }
    - jobs: [{ jobId: a }, { jobId: b }]
    - next: { heartbeat: {} }
    - next: { heartbeat: {} }
    - stop: { jobId: a, reason: stale_lease }
    - grant: 600000
    - outcomes: [{ jobId: b, kind: succeeded }]
  starts: [b 1]

- name: reconnects when heartbeats are not answered
  steps:
    - welcome: { heartbeatIntervalMs: 100 }
    - grant: null
    - hello: { connection: 2 }
    - welcome: {}
  starts: []

- name: drains across a reconnect
  worker: { slots: 1, prefetch: 1 }
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, input: { wait: obey } }, { jobId: b }]
    - started: a 1
    - signal: SIGTERM
    - outcomes: [{ jobId: b, kind: snoozed, delayMs: 0, isUnstarted: true }]
    - before: { drain: {} }
    - cut: true
    - welcome: {}
    - next: { drain: {} }
    - jobs: [{ jobId: c }]
    - outcomes: [{ jobId: c, kind: snoozed, isUnstarted: true }]
    - release: a
    - unacknowledged: [{ jobId: a, kind: succeeded }]
    - cut: true
    - welcome: {}
    - outcomes: [{ jobId: a, kind: succeeded }]
  starts: [a 1]

- name: gives its jobs up at a second signal
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, input: { wait: obey } }, { jobId: b, input: { wait: ignore } }]
    - started: a 1
    - started: b 1
    - signal: SIGINT
    - next: { drain: {} }
    - signal: SIGINT
    - outcomes:
        [
          { kind: lost, error: { code: worker_stopped } },
          { kind: lost, error: { code: worker_stopped } },
        ]
  starts: [a 1, b 1]

- name: commits chunks before the outcome, and does not succeed without them
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, input: { chunks: [one] } }]
    - next: { streamAppends: { appends: [{ jobId: a, sequence: 1, stream: out, chunks: [one] }] } }
    - cut: true
    - welcome: {}
    - append: [{ jobId: a, sequence: 1, chunks: [one] }, {}]
    - outcomes: [{ jobId: a, kind: succeeded }]
    - jobs: [{ jobId: b, attempt: 2, hasStreams: true }]
    - append: [{ jobId: b, sequence: 1, chunks: [] }, {}]
    - outcomes: [{ jobId: b, kind: succeeded }]
    - jobs: [{ jobId: c, input: { chunks: [two] } }]
    - append: [{ jobId: c }, { refusal: { code: resource_exhausted } }]
    - outcomes: [{ jobId: c, kind: retry, error: { code: resource_exhausted } }]
  starts: [a 1, b 2, c 1]

- name: gives up a result that no stream carries
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, input: { size: 200000 } }]
    - repeat: [5, [{ unacknowledged: [{ kind: succeeded }] }, { cut: true }, { welcome: {} }]]
    - outcomes: [{ kind: failed, error: { code: result_undeliverable } }]
  starts: [a 1]

- name: exits when its first Hello is refused
  steps:
    - hello: {}
    - refuse: { status: 16, code: unauthenticated }
  starts: []
  exitCode: 1

- name: tells its deadline on each connection, and returns a job that no longer fits
  needs: worker lifetimes
  worker: { run: { until: 10m } }
  steps:
    - hello: { hasDeadline: true }
    - welcome: {}
    - next: { deadline: {} }
    - jobs: [{ jobId: a, timeoutMs: 60000, input: { wait: obey } }]
    - started: a 1
    - cut: true
    - welcome: {}
    - next: { deadline: {} }
    - jobs: [{ jobId: b, timeoutMs: 600000 }]
    - outcomes: [{ jobId: b, kind: snoozed, isUnstarted: true }]
    - before: { drain: {} }
    - release: a
    - outcomes: [{ jobId: a, kind: succeeded }]
  starts: [a 1]
  exitCode: 0

# After graphile/worker#185 and PostHog/posthog#19363, where an outage has ended the work silently.
- name: fails at its deadline if no server has answered
  needs: worker lifetimes
  worker: { run: { until: 3s } }
  steps: []
  starts: []
  exitCode: 1

# After HumanCellAtlas/data-store#1306 and cachewerk/bref-laravel-bridge#24.
- name: ends by its deadline although a handler goes on and no outcome is acknowledged
  needs: worker lifetimes
  worker: { run: { until: 15s } }
  steps:
    - welcome: {}
    - jobs: [{ jobId: a, timeoutMs: 100, input: { wait: obey } }]
    - unacknowledged: [{ jobId: a, kind: lost }]
  starts: [a 1]
  exitCode: 0

# After python-arq/arq#501.
- name: ends when idle without a first job
  needs: worker lifetimes
  worker: { run: { idle: 1s } }
  steps: [{ welcome: {} }, { next: { drain: {} } }]
  starts: []
  exitCode: 0
