/**
 * The bounds that callers and workers meet, and those that several parts of the server share, each with its unit and its
 * reason. At a bound the caller gets a clear error; nothing is dropped silently. A number that one file alone needs (a
 * pause, a poll, a queue between two functions) stands at that file's head.
 */
import assert from "node:assert/strict";

import { JOB_OPTIONS, RUN_OPTIONS } from "@baton/sdk/internal";

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** A timer that is set beyond this fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Default size of a job's input or result. Larger values are stored by reference. */
export const PAYLOAD_BYTES_MAX_DEFAULT = 1024 * 1024;
/** The same for inputs and outputs of Conductor's workflows and tasks: what Conductor takes by default. */
export const CONDUCTOR_PAYLOAD_BYTES_MAX_DEFAULT = 10 * 1024 * 1024;
/** Default size of a value that is stored by reference. Workers and clients hold it in memory as a whole. */
export const VALUE_BYTES_MAX_DEFAULT = 100 * 1024 * 1024;
/** Levels of nesting in JSON payloads: far above real documents, far below where recursive readers fail. */
export const JSON_DEPTH_MAX = 200;
/** A message that carries one bulk call, or one batch of jobs to a worker. */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;
/** Jobs in one bulk call: keeps one transaction short. */
export const BULK_JOBS_MAX = 10_000;
/** Runs that one call starts: each costs as much as several jobs. */
export const BULK_RUNS_MAX = 1_000;
/** Refused batches that a submit stream reports one by one. */
export const REFUSED_BATCHES_MAX = 100;

/**
 * Jobs that wait in one server for their commit; beyond it a submit gets `resource_exhausted`. Each of the four ways in has
 * this bound of its own: few jobs without keys, bulks without keys, single jobs with keys, bulks with keys.
 */
export const INTAKE_PENDING_MAX = 100_000;
/** Payload characters that wait, in each of the four ways. */
export const INTAKE_PENDING_BYTES_MAX = 256 * 1024 * 1024;
/** Jobs in one insert statement: beyond it batches cost memory without gain. */
export const INTAKE_BATCH_MAX = 2_000;
/** Payload characters in one insert or finish statement. */
export const BATCH_BYTES_MAX = 16 * 1024 * 1024;
/** Outcomes in one finish statement. */
export const OUTCOME_BATCH_MAX = 2_000;
/** Outcomes that wait in one server; beyond it workers' streams are not read. */
export const OUTCOME_PENDING_MAX = 100_000;
/** The same for the characters of their results. */
export const OUTCOME_PENDING_BYTES_MAX = 256 * 1024 * 1024;
/** Jobs in one message to a worker. */
export const JOBS_PER_MESSAGE_MAX = 1_000;
/** Outcomes, reports or log lines in one message of a worker: what its slots can hold, and its last ones. */
export const ENTRIES_PER_MESSAGE_MAX = 20_000;
/** Jobs leased by one statement. */
export const LEASE_BATCH_MAX = 1_000;
/** Lanes looked at by one lease statement; more take turns. */
export const LEASE_LANES_MAX = 64;
/** Due or expired jobs moved by one statement. */
export const SWEEP_BATCH_MAX = 1_000;
/** Bytes that wait for one worker to read; until some are sent it gets no more jobs, and is not heard. */
export const WORKER_UNSENT_BYTES_MAX = 32 * 1024 * 1024;
/** A statement of the engine that has no answer after this time is given up, even when PostgreSQL works on it. */
export const DATABASE_ANSWER_MS_MAX = MINUTE_MS;
/** PostgreSQL cancels it just before, so that the error tells a slow item from a dead connection, */
export const DATABASE_STATEMENT_MS_MAX = 55 * SECOND_MS;
/** and from the wait for a lock, which no item causes. */
export const DATABASE_LOCK_MS_MAX = 50 * SECOND_MS;
/** A list or a count that takes longer is cancelled. */
export const READ_MS_MAX = 10 * SECOND_MS;
/**
 * A search through the history reads so many finished jobs first, then that many times as many as before, up to a bound
 * that takes about a second. Most lists are full after the first.
 */
export const SEARCH_JOBS_FIRST = 2_000;
export const SEARCH_GROWTH = 8;
export const SEARCH_JOBS_MAX = 250_000;
/** After this time a search answers with what it has found. */
export const SEARCH_MS_MAX = 3 * SECOND_MS;
/** Connections for people's lists and looks: however slow, they leave the engine its own. */
export const READ_CONNECTIONS_MAX = 4;
/** How long a call may wait for the database, the line before it included, until it gets `unavailable`. */
export const DATABASE_WAIT_MS_MAX = 20 * SECOND_MS;

export const PRIORITY_MIN = JOB_OPTIONS.priority.min;
export const PRIORITY_MAX = JOB_OPTIONS.priority.max;
/** Longest delay before a job's start. */
export const DELAY_MS_MAX = JOB_OPTIONS.delayMs.max;
export const MAX_ATTEMPTS_MAX = JOB_OPTIONS.maxAttempts.max;
export const MAX_ATTEMPTS_DEFAULT = JOB_OPTIONS.maxAttempts.default;
/** Attempts lost with their worker before the job is dead: a job that kills its worker must not do so for ever. */
export const LOST_ATTEMPTS_MAX = 10;
/** Attempts of one job, whatever their outcome: one that snoozes or is redriven without end is dead at the next one. */
export const ATTEMPTS_MAX = 100_000;
export const RETRY_BASE_MS_MAX = JOB_OPTIONS.retry.fields.baseMs.max;
export const RETRY_MAX_MS_MAX = JOB_OPTIONS.retry.fields.maxMs.max;
/** Longest of all timeouts. */
export const TIMEOUT_MS_MAX = JOB_OPTIONS.deadlineMs.max;
export const ATTEMPT_TIMEOUT_MS_DEFAULT = JOB_OPTIONS.attemptTimeoutMs.default;
export const CANCEL_GRACE_MS_DEFAULT = JOB_OPTIONS.cancelGraceMs.default;
/** How long the server waits for the worker's outcome after the grace time, before it ends the attempt itself. */
export const STOP_SLACK_MS = 2 * SECOND_MS;

export const NAME_CHARACTERS_MAX = 128;
export const KEY_CHARACTERS_MAX = JOB_OPTIONS.idempotencyKey.max;
export const TAGS_MAX = JOB_OPTIONS.tags.max;
export const TAG_CHARACTERS_MAX = 128;
export const REASON_CHARACTERS_MAX = 1_000;
/** Of a task's definition. */
export const DESCRIPTION_CHARACTERS_MAX = 4_000;
export const ERROR_MESSAGE_CHARACTERS_MAX = 8_192;
export const ERROR_STACK_CHARACTERS_MAX = 16_384;
export const PROGRESS_BYTES_MAX = 16 * 1024;
export const LOG_MESSAGE_BYTES_MAX = 16 * 1024;
/** Log lines kept of one attempt; later ones are replaced by one line that says so. */
export const LOG_LINES_PER_ATTEMPT_MAX = 10_000;
/** Log lines that wait in one server. From half of it on, workers' streams are not read until those are written. */
export const LOG_PENDING_MAX = 50_000;
/** The same for their characters. */
export const LOG_PENDING_BYTES_MAX = 64 * 1024 * 1024;

export const LIST_LIMIT_DEFAULT = 50;
export const LIST_LIMIT_MAX = 1_000;
/** Attempts shown of one job, the latest; one that snoozes for years has many. */
export const ATTEMPT_LIST_MAX = 1_000;
export const LOG_LIST_LIMIT_DEFAULT = 1_000;
export const LOG_LIST_LIMIT_MAX = 10_000;
/** Jobs changed by one cancel or redrive by filter. */
export const FILTER_CHANGE_LIMIT_DEFAULT = 1_000;
export const FILTER_CHANGE_LIMIT_MAX = 10_000;
/** Changes of many jobs that run at the same time in a namespace. */
export const BULK_CHANGES_RUNNING_MAX = 100;
/** Jobs that such a change looks at in one transaction. */
export const BULK_CHANGE_STEP_JOBS = 500;
/** The same for a deletion, in which each job can have thousands of log lines and chunks. */
export const BULK_DELETE_STEP_JOBS = 100;
/** Tries of one step of a change that the database does not carry out, though it answers. Each can take a minute. */
export const BULK_CHANGE_TRIES_MAX = 10;
/** Changed jobs, and skipped ones, whose ids it keeps. */
export const BULK_CHANGE_IDS_MAX = 1_000;

/** Of one namespace. */
export const SECRETS_MAX = 1_000;
/** Of each kind that compatibility doors keep, in a namespace. */
export const DOOR_RECORDS_MAX = 10_000;
/** Shorter ones could not be told from other text, and so not be taken out of logs and results. */
export const SECRET_CHARACTERS_MIN = 4;
/** A private key with its certificates. */
export const SECRET_CHARACTERS_MAX = 64 * 1024;
/** Each has queues, tasks and lanes of its own, up to the following numbers. */
export const NAMESPACES_MAX = 1_000;
/** API keys, ended ones included until they are pruned. */
export const KEYS_MAX = 10_000;
export const KEY_MS_MAX = 10 * 365 * DAY_MS;
/** A session of the dashboard, and the longest of a program. */
export const SESSION_MS_MAX = 12 * HOUR_MS;
/** Open ones of one API key: programs use a session until it ends. */
export const SESSIONS_PER_KEY_MAX = 1_000;
/** The newest ones; a name narrows the list. */
export const SESSIONS_LISTED_MAX = 1_000;
/** Roles, namespaces or tasks that one key names. */
export const GRANTED_NAMES_MAX = 100;
/** How long the audit log is kept. */
export const AUDIT_DAYS_DEFAULT = 90;
/** A namespace's quota of waiting jobs, or of jobs per second. */
export const QUOTA_MAX = 10_000_000;
/** A recount for a quota stops at this many jobs in each lane, among the scheduled jobs, and among the jobs that wait for limits. */
export const QUOTA_COUNT_MAX = 1_000_000;
/** Records of the audit log that wait in one server; beyond it nothing can be changed. */
export const AUDIT_PENDING_MAX = 100_000;
export const AUDIT_RECORDS_PER_LINK_MAX = 2_000;
/** Links that one call checks: about a second. */
export const AUDIT_LINKS_PER_CHECK_MAX = 1_000;
/** Custom roles. */
export const ROLES_MAX = 100;
export const LANES_MAX = 100_000;
/** Of one namespace. */
export const PAUSES_MAX = 10_000;
export const QUEUES_MAX = 10_000;
export const TASKS_MAX = 10_000;
export const WORKER_TASKS_MAX = 500;
export const WORKER_QUEUES_MAX = 100;
export const WORKER_SLOTS_MAX = JOB_OPTIONS.slots.max;
export const WORKER_LABELS_MAX = 32;
export const WORKERS_PER_SERVER_MAX = 10_000;
export const WATCHERS_PER_SERVER_MAX = 10_000;

/**
 * Calls of one identity or address on one server. A worker makes one, a producer with single submits some thousands each
 * second, and one server cannot answer much more.
 */
export const CALLS_PER_SECOND_DEFAULT = 10_000;
export const CALLS_PER_SECOND_MAX = 1_000_000;
/** Identities that can use their whole rate at one address by default: behind a proxy, all callers share one. */
export const IDENTITIES_PER_ADDRESS = 10;
/** Identities and addresses whose calls a server counts. */
export const CALLERS_COUNTED_MAX = 10_000;
/** Calls with a wrong key from one address; a worker with a revoked key tries less than once a second. */
export const REFUSED_CALLS_PER_SECOND = 10;
export const REFUSED_CALLS_BURST = 200;

/** Longest wait of one HTTP request for a job's end; proxies commonly cut a request after a minute. */
export const RESULT_WAIT_MS_MAX = MINUTE_MS;
/** Bytes of a request body around one job's input: names, keys, tags and options. */
export const REQUEST_ENVELOPE_BYTES = 64 * 1024;
/** Time limit for an HTTP request to arrive, body included: 64 MiB at 5 Mbit/s. */
export const REQUEST_RECEIVE_MS_MAX = 2 * MINUTE_MS;
/** How long an idle HTTP connection stays open. Load balancers reuse theirs for 60 s, and answer 502 when one closes under them. */
export const HTTP_KEEP_ALIVE_MS = 72 * SECOND_MS;
/** How long shutdown waits for running requests; the longest ordinary one waits for its commit. */
export const HTTP_CLOSE_MS_MAX = 10 * SECOND_MS;
/** Shortest interval between two updates of a dashboard. */
export const SUMMARY_MS = SECOND_MS;
/** After a read for a summary the database rests for this many times its duration: 2 % of a core at most. */
export const SUMMARY_COST_FACTOR = 50;
/** Interval of comments in an event stream; proxies commonly close connections that are silent for a minute. */
export const EVENT_STREAM_HEARTBEAT_MS = 15 * SECOND_MS;
/** How long a reader of an event stream can stall before it is disconnected; it resumes by sequence. */
export const EVENT_STREAM_STALL_MS_MAX = 30 * SECOND_MS;
/** Delay after which browsers reconnect to a broken event stream. */
export const EVENT_STREAM_RETRY_MS = 2 * SECOND_MS;

/** Tasks with figures of their own in a server's metrics; later ones share those called {@link OTHER}. */
export const TASKS_COUNTED_MAX = 100;
/** The same for queues, workers and clients. */
export const QUEUES_COUNTED_MAX = 200;
export const WORKERS_COUNTED_MAX = 100;
export const OTHER = "other";
/** Shortest time between two reads of the cluster's figures for metrics. */
export const FIGURES_MS = 5 * SECOND_MS;
/** After such a read the database rests for this many times its duration: 2 % of a core at most. */
export const FIGURES_COST_FACTOR = 50;
/** But no longer: alerts and autoscaling follow these figures, and one stall of 10 s would freeze them for 8 minutes. */
export const FIGURES_MS_MAX = MINUTE_MS;
/** How long a scrape waits for new figures, until it answers with the old ones. Prometheus waits for 10 s by default. */
export const FIGURES_WAIT_MS_MAX = 3 * SECOND_MS;

/**
 * A server that has not renewed for this long is declared dead, unless the cluster sets another time; its workers reconnect elsewhere.
 * Shorter than a worker's default lease, so that the lease, not this, decides when their jobs run again.
 */
export const SERVER_LEASE_MS_DEFAULT = 5 * SECOND_MS;
export const SERVER_RENEWALS_PER_LEASE = 5;
/**
 * By how much the clock of a server may differ from that of the database when it starts. Tokens expire by the clocks of servers, and
 * most live for minutes.
 */
export const CLOCK_DIFFERENCE_MS_MAX = 2 * MINUTE_MS;
/** Refusals that are kept of servers, and of the workers of each namespace. A longer list would not be read. */
export const REFUSALS_MAX = 100;
/** Between two looks at whether a server has more workers than the others. Long enough for those that were sent away to arrive. */
export const REBALANCE_INTERVAL_MS = 10 * SECOND_MS;
/** Workers that a server sends away after one look. Hundreds at once would be a herd, which can slow the servers that must register them. */
export const REBALANCED_WORKERS_MAX = 50;
/**
 * Workers that come back each time know no other server, or a load balancer sends them. After this number of looks without progress only every
 * {@link REBALANCE_REST_TIMES}th sends some away.
 */
export const REBALANCE_TRIES = 6;
export const REBALANCE_REST_TIMES = 60;
/** How long a worker keeps its jobs without contact, unless it or the cluster sets another time. */
export const WORKER_LEASE_MS_DEFAULT = 7 * SECOND_MS;
/** Bounds of the leases of workers and of servers. */
export const LEASE_MS_MIN = 2 * SECOND_MS;
export const LEASE_MS_MAX = 10 * MINUTE_MS;
export const HEARTBEATS_PER_LEASE = 4;
/**
 * Interval between heartbeats of an idle worker, in leases; at most IDLE_HEARTBEAT_MS_MAX, and never shorter than with
 * jobs. With the interval of busy workers, a thousand idle ones would cost a tenth of a core.
 */
export const LEASES_PER_IDLE_HEARTBEAT = 2;
export const IDLE_HEARTBEAT_MS_MAX = 30 * SECOND_MS;
/** Interval between the reaper's searches for expired leases. */
export const REAP_INTERVAL_MS = SECOND_MS / 2;
/** How long a leased job may take to reach its worker. After that the next slow poll checks whether it was forgotten. */
export const DELIVERY_MS_MAX = 2 * SECOND_MS;
/** Interval at which lanes that look empty are checked again, in case a notification was lost; a minute when checks are slow. */
export const SLOW_POLL_MS = 2 * SECOND_MS;
/** How long wake-ups to other servers are collected into one. */
export const NOTIFY_DEBOUNCE_MS = 20;
/** Number of days for which partitions are created in advance, because a machine can sleep that long. */
export const PARTITION_DAYS_AHEAD = 14;
export const RETENTION_FINISHED_DAYS_DEFAULT = 7;
export const RETENTION_DEAD_DAYS_DEFAULT = 30;
/** Queues of a namespace whose jobs are counted apart, each minute and by each server; the others are counted together. */
export const MINUTE_QUEUES_MAX = 100;
export const RETENTION_DAYS_MAX = 3_650;
export const IDEMPOTENCY_MS_DEFAULT = DAY_MS;

/** Of one reference or condition. */
export const EXPRESSION_CHARACTERS_MAX = 1_000;
/** Parentheses and negations inside of each other in one expression. */
export const EXPRESSION_DEPTH_MAX = 32;
/** Cron lines of one schedule. */
export const CRON_LINES_MAX = 16;
/** Of one cron line: a list of every minute has 169. */
export const CRON_CHARACTERS_MAX = 1_000;
/** Shortest time between two ticks of one schedule, unless a server asks for more. */
export const TICK_INTERVAL_MS_MIN = SECOND_MS;
export const TICK_INTERVAL_MS_MAX = 10 * 365 * DAY_MS;
/** Instants that one schedule lists. */
export const SCHEDULE_INSTANTS_MAX = 1_000;
/** Ticks after which a schedule can end by itself. They are counted each time its rule is read. */
export const SCHEDULE_TICKS_MAX = 1_000;
/** Window over which schedules with the same nominal time are spread. */
export const SCHEDULE_SPREAD_MS_MAX = DAY_MS;
/** A tick that is late by no more than this is on time: servers that fail over must not cost a schedule its ticks. */
export const TICK_GRACE_MS = MINUTE_MS;
/** How far back "catch up on all" looks by default, and at most. */
export const CATCH_UP_WINDOW_MS_DEFAULT = DAY_MS;
export const CATCH_UP_WINDOW_MS_MAX = 31 * DAY_MS;
/** Longest pause between two late ticks of one schedule. */
export const CATCH_UP_PAUSE_MS_MAX = MINUTE_MS;
/** Ticks of one schedule that wait for a running one to end. */
export const BUFFERED_TICKS_MAX = 1_000;
/** Jobs of one schedule that have not ended. Further ticks are skipped, even when they may overlap. */
export const RUNNING_TICKS_MAX = 1_000;
/** Failed ticks in a row after which a schedule can pause itself. */
export const TICK_FAILURES_MAX = 1_000;
/** Schedules that one transaction advances: enough for 10,000 a second, and few enough to commit within milliseconds. */
export const TICK_BATCH_MAX = 1_000;
/** Ticks that a preview shows by default. */
export const PREVIEW_TICKS_DEFAULT = 10;
/** Ticks of one backfill. */
export const BACKFILL_TICKS_MAX = 1_000_000;
/** A backfill with more ticks than this must be confirmed. */
export const BACKFILL_UNCONFIRMED_TICKS_MAX = 1_000;
/** Calendars that one schedule leaves out, and as many that it keeps. */
export const SCHEDULE_CALENDARS_MAX = 8;
/** Dates in one calendar: 27 years of them. */
export const CALENDAR_DATES_MAX = 10_000;

/** Channels of one namespace. */
export const CHANNELS_MAX = 100;
/** Rules of one namespace that say what is told through its channels. */
export const NOTIFICATION_RULES_MAX = 200;
/** How long events about one subject are collected before the first message. */
export const NOTIFICATION_GROUP_MS_DEFAULT = 10 * SECOND_MS;
/** Least time between two messages about one subject. */
export const NOTIFICATION_REPEAT_MS_DEFAULT = 5 * MINUTE_MS;
export const NOTIFICATION_REPEAT_MS_MAX = 7 * DAY_MS;
/** Time within which a rule can expect something. It is looked at each few seconds. */
export const EXPECTED_MS_MIN = SECOND_MS;
export const EXPECTED_MS_MAX = 366 * DAY_MS;
/** Jobs that one message names; it counts the others. */
export const NOTIFICATION_JOBS_MAX = 5;
/** Channels and rules in `notify` of a task, a schedule or a workflow. */
export const NOTIFY_NAMES_MAX = 10;
/** Attempts to send one message: with the back-off between them, about a day and a half. */
export const NOTIFICATION_ATTEMPTS_MAX = 20;
/** One attempt to send a message. */
export const SEND_MS_MAX = 15 * SECOND_MS;
/** One attempt to send an e-mail, which waits for six or more replies. It must end within the lease of its notification. */
export const EMAIL_MS_MAX = 45 * SECOND_MS;
/** Time for another server to take over the attempts that were polled from one that is gone. */
export const POLLING_LEASE_MS = 60 * SECOND_MS;
/** Runs that one transaction advances. */
export const RUN_BATCH_MAX = 200;
/** Runs with one limit key that may run at the same time. */
export const RUN_LIMIT_MAX = RUN_OPTIONS.limit.fields.count.max;
/** Permits of one key of a limit of jobs. */
export const JOB_LIMIT_MAX = 1_000_000;

/** The largest value of PostgreSQL's `integer` and of protobuf's `int32`. */
export const INTEGER_MAX = 2 ** 31 - 1;

/** Permits in one period or burst of a rate. Model providers grant up to some hundred million tokens a minute. */
export const RATE_COUNT_MAX = 1_000_000_000;
/** Unfinished jobs with one key of a limit that does not let new ones wait: each of these reads them. */
export const UNFINISHED_MAX = 10_000;
/** Weight of a fair share. */
export const WEIGHT_MAX = 1_000;
/** Longest time of a rate. */
export const RATE_MS_MAX = 31 * DAY_MS;
/** Limits of jobs in one namespace. Each submit looks at those for its queue and task. */
export const JOB_LIMITS_MAX = 1_000;
/** Limits that count one job, besides the quota of its namespace. Each start and each end of the job writes a key of each. */
export const LIMITS_PER_JOB_MAX = 32;
/** Workflows that start workflows, one inside of the other: one that starts itself for ever ends here. */
export const RUN_DEPTH_MAX = 20;
/** What the decider keeps of one run: lists and outputs that are larger than a kilobyte do not count. */
export const RUN_STATE_CHARACTERS_MAX = 1024 * 1024;
/** JSON of a run's variables, and of the signals that wait for a step: both are part of its state. */
export const RUN_VARIABLES_CHARACTERS_MAX = 256 * 1024;
export const RUN_SIGNALS_CHARACTERS_MAX = 256 * 1024;
/** Runs below one root run: twice the items of the largest `each`. Without a bound, a workflow that calls itself never ends. */
export const RUN_DESCENDANTS_MAX = 200_000;
/** The outputs of one step's branches that are read together. They are parsed on the main thread. */
export const RUN_GATHERED_BYTES_MAX = 16 * 1024 * 1024;

// The server renews several times before a worker of its could count as lost.
assert((SERVER_LEASE_MS_DEFAULT / SERVER_RENEWALS_PER_LEASE) * 2 <= LEASE_MS_MIN);
// Running work resumes within 10 s of a crash that leaves a server. ADR 9 tells how long it takes when none is left.
// Up to an interval each passes until a reaper sees that a server is silent, that its workers are, and that their time is over.
assert(WORKER_LEASE_MS_DEFAULT + 3 * REAP_INTERVAL_MS < 10 * SECOND_MS);
assert(BULK_JOBS_MAX <= INTAKE_PENDING_MAX);

/** How long a lost answer can be recovered: three times as long as the SDK trusts an empty receipt. */
export const RECEIPT_KEPT_MS = 15 * 60_000;
/** The same for request ids that are derived from a name (UUID version 8), as those of webhooks are: Stripe can resend an event for 30 days. */
export const NAMED_RECEIPT_KEPT_MS = 31 * 24 * 3_600_000;
/** How long a call that its client gave up is kept from committing, as after a server was frozen. */
export const TOMBSTONE_KEPT_MS = 7 * 24 * 3_600_000;

/** How long the repeat of a REST request is recognised by its header. A form can stay open overnight after its response was lost. */
export const REQUEST_RECORD_KEPT_MS = DAY_MS;
// A repeat whose response has expired relies on the receipt.
assert(REQUEST_RECORD_KEPT_MS < NAMED_RECEIPT_KEPT_MS);
/** How long a repeat gets the body of the first response. It is short, because the body can hold the data of a job that has been deleted. */
export const RESPONSE_KEPT_MS = HOUR_MS;
/** A larger response is not kept for a repeat. */
export const RESPONSE_BYTES_MAX = 256 * 1024;
/** How many responses above 4 KiB are kept for one caller. Small requests could otherwise fill the disk with copies of a large response. */
export const LARGE_RESPONSES_MAX = 100;
/** Repeats wait for the first request until it has run for this long. By then, it would have given up on its database. */
export const REQUEST_RUNNING_MS_MAX = DATABASE_WAIT_MS_MAX + SECOND_MS;

/** Counts for display end here: exact below, "at least" from here on. */
export const COUNT_MAX = 10_000;

/** The column `step` packs an execution and a step: the step's number is the remainder of a division by this. */
export const STEP_NUMBERS = 2 ** 14;

/** Changes of steps, jobs and child runs that a look at one run reads. */
export const RUN_HISTORY_MAX = 20_000;

/** How long the state of an inactive declaration is kept. */
export const INACTIVE_DAYS = 30;

/** For a worker that declares no grace period, and has not left in order. A container usually restarts within this time. */
export const GRACE_MS_DEFAULT = 30_000;
