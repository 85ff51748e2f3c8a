/** Every bound of this package, with its unit and its reason. The server's own bounds are in docs/protocol.md. */

/** A unary call, retries included. Above the 20 s for which a server waits for its database. */
export const CALL_TIMEOUT_MS_DEFAULT = 30_000;
/** How long a call is retried while no server can be reached: the length of a restart. */
export const CONNECT_TIMEOUT_MS_DEFAULT = 10_000;
/** Interval between checks of the certificate files for a renewal. */
export const CERTIFICATE_READ_MS = 30_000;
/**
 * The interval of keepalive pings while a call is open without traffic, and their timeout. Both are short, so that a call whose server has
 * vanished has time left to try another server.
 */
export const KEEPALIVE_MS = 5_000;
export const KEEPALIVE_TIMEOUT_MS = 5_000;
/** How long a watch tries to reconnect after it has lost contact. */
export const WATCH_OUTAGE_MS_MAX = 5 * 60_000;
/** A silent watch that stayed open for this long was working: a server without its database refuses within 20 s. */
export const WATCH_HEALTHY_MS = 25_000;
/** How long the server gets to end a watch after its last message, before the client cancels it. */
export const WATCH_END_MS_MAX = 1_000;
/** After this, a missing receipt does not prove that a submit failed. Servers keep receipts for 15 minutes. */
export const RECOVERY_MS_MAX = 5 * 60_000;
/** Longest delay of one timer or gRPC deadline: below 2^31 ms, also after gRPC has rounded it up. */
export const TIMER_MS_MAX = 24 * 24 * 3_600_000;
/** Refused batches of a submit stream that its result lists. */
export const REFUSED_BATCHES_MAX = 100;
/** Jobs in one message of a submit stream. */
export const STREAM_BATCH_JOBS_MAX = 1_000;
/** Bytes of one message of a submit stream; a single larger job travels alone. */
export const STREAM_BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** A message between client and server; the server takes no larger one by default. */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;
/** Jobs and runs on one page of an iteration. */
export const PAGE_JOBS = 200;
export const PAGE_RUNS = 200;

/** The limit of a result's size until a server has sent its own limit in Welcome. */
export const RESULT_BYTES_MAX_DEFAULT = 1024 * 1024;
/** One progress value. */
export const PROGRESS_BYTES_MAX = 16 * 1024;
/** The JSON of a job's checkpoint. Each save rewrites it whole, so it is for positions and not for data. */
export const CHECKPOINT_BYTES_MAX = 64 * 1024;
/** Shortest interval between two progress messages; the latest value wins. */
export const PROGRESS_INTERVAL_MS = 100;
/** One log message, and the fields beside it. */
export const LOG_MESSAGE_BYTES_MAX = 16 * 1024;
export const LOG_FIELDS_BYTES_MAX = 16 * 1024;
/**
 * Log lines that a worker buffers until it can send them. An attempt may use as much as is still free, so a single attempt gets half: the
 * 10,000 lines that a server keeps for an attempt. Further lines are dropped and counted.
 */
export const LOG_LINES_WAITING_MAX = 20_000;
export const LOG_BYTES_WAITING_MAX = 32 * 1024 * 1024;
/** Log lines and bytes in one message. */
export const LOG_BATCH_LINES_MAX = 1_000;
export const LOG_BATCH_BYTES_MAX = 1024 * 1024;
/** Outcomes in one message, and bytes of their results, messages and stacks. */
export const OUTCOME_BATCH_MAX = 1_000;
export const OUTCOME_BATCH_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Unacknowledged outcome messages. Outcomes that arrive at this limit are collected into the next message. A server stops reading the
 * stream at 64, and heartbeats would then wait behind outcomes.
 */
export const OUTCOME_MESSAGES_MAX = 48;
/** Outcomes that wait for their acknowledgement; beyond it no further job starts. */
export const OUTCOMES_WAITING_MAX = 10_000;
export const OUTCOME_BYTES_WAITING_MAX = 64 * 1024 * 1024;
/** Text of an error as kept with an attempt. */
export const ERROR_MESSAGE_CHARACTERS_MAX = 8_192;
export const ERROR_STACK_CHARACTERS_MAX = 16_384;
export const ERROR_CODE_CHARACTERS_MAX = 128;
/** Longest delay of RetryAfter and Snooze: ten years, as for a job's start. */
export const DELAY_MS_MAX = 10 * 365 * 24 * 3_600_000;

export const WORKER_SLOTS_DEFAULT = 10;
export const WORKER_SLOTS_MAX = 10_000;
/** Items of one batch: what one message carries. */
export const ITEMS_MAX = 1_000;
/** How long a job can wait for its batch to fill. */
export const ITEM_WAIT_MS_MAX = 3_600_000;
export const WORKER_PREFETCH_MAX = 10_000;
/** The lease to use if the server names no default in its Welcome. */
export const WORKER_LEASE_MS_DEFAULT = 7_000;
export const WORKER_LEASE_MS_MIN = 2_000;
export const WORKER_LEASE_MS_MAX = 600_000;
/** How long to wait for a server's first sign of life on a new stream. */
export const WELCOME_TIMEOUT_MS = 10_000;
/** A shorter timeout for every second attempt after a failure. Behind a load balancer, the next attempt may reach a healthy server. */
export const QUICK_WELCOME_TIMEOUT_MS = 3_000;
/** How long to wait for Welcome from a server that has queued the hello. A new hello would only queue again. */
export const QUEUED_WELCOME_TIMEOUT_MS = 60_000;
/** For the option `restartGrace`. */
export const RESTART_GRACE_MS_DEFAULT = 30_000;
export const RESTART_GRACE_MS_MAX = 86_400_000;
/** A worker that no server has answered for this long aborts all its handlers, because no timeout or cancel can reach them. */
export const ORPHANED_MS = 5 * 60_000;
/** An event loop that is blocked for this many lease periods counts as hung. The jobs of durable functions have no timeout to end them. */
export const BLOCKED_LEASES_MAX = 100;
/** Number of unanswered heartbeats in a row after which the stream counts as dead. A quarter of the lease is left then. */
export const SILENT_HEARTBEATS_MAX = 2;
/** Up to this lease, heartbeats notice a dead connection about as early as pings, so no pings are sent. */
export const PINGLESS_LEASE_MS_MAX = 15_000;
/** A stream that closes sooner counts as another failure. Otherwise a server that closes each stream at once would be hammered. */
export const HEALTHY_SESSION_MS = 1_000;
/** Pause before the first reconnect is uniform between 0 and this; then it doubles. */
export const RECONNECT_BASE_MS = 200;
/** Longest pause during the first minute, so that an outage of seconds is bridged within a lease. */
export const RECONNECT_MAX_MS = 2_000;
export const RECONNECT_PATIENT_AFTER_MS = 60_000;
/** Longest pause after the first minute, so that a fleet does not hammer a server that is gone. */
export const RECONNECT_PATIENT_MAX_MS = 10_000;
/** How long stop() waits for aborted handlers, and then again for the last acknowledgements. */
export const STOP_GRACE_MS = 500;

/** How long timeouts and grace periods wait for an attempt that uploads or downloads values: 100 MiB at 3 Mbit/s. */
export const TRANSFER_MS_MAX = 300_000;
/** How long to wait for the response to Drain. Even a busy server responds sooner. */
export const DRAIN_TIMEOUT_MS = 5_000;
/** How long to wait for the server to close its side after the worker has closed its own. */
export const CLOSE_TIMEOUT_MS = 2_000;

/** How long code that was told to stop keeps its permits. It may never end, and its limit must not stay full for good. */
export const OVERDUE_MS_MAX = 3_600_000;
