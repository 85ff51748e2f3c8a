/** What a user can ask of a job, and what that user then expects. Nothing here knows how Baton does it. */
import type { JobInfo } from "@baton/sdk";
import type { JOB_OPTIONS } from "@baton/sdk/internal";

/** Items 0 to 2 belong to the account A, and 3 and 4 to B. The source sends 0 to 3, and then a direct call sends 4. */
export const accountOf = (n: number) => (n < 3 ? "A" : "B");
/** Always throws, where attempts are bounded. */
export const HOPELESS = 1;
/** Fails once, where a feature says how. */
export const UNLUCKY = 0;
/** The third of its account. */
export const SURPLUS = 2;

/** One attempt, as its handler saw it. */
export interface Call {
  readonly n: number;
  readonly job: JobInfo;
  readonly input: unknown;
  readonly worker: string;
  readonly atMs: number;
  readonly batchSize: number;
  /** Other attempts of its account that were under way. */
  readonly rivalCount: number;
  end?: "paid" | "thrown" | "aborted";
  /** The attempt whose checkpoint it has found, and whether its own was confirmed. */
  resumed?: number | undefined;
  hasSaved?: true;
  /** The attempt in which its transaction has committed. */
  booked?: number;
}

export interface Seen {
  readonly calls: readonly Call[];
  /** Before the first item was sent. */
  readonly startMs: number;
}

export interface Feature {
  /** Of its row in the option table. @param key differs between items, and may be a template */
  readonly value?: (key: string, startMs: number) => unknown;
  /** Another option that it needs. */
  readonly beside?: "uniqueKey";
  /** A limit of the task, for each account. */
  readonly limit?: object;
  readonly batch?: { readonly size: number; readonly waitMs: number };
  readonly padding?: string;
  readonly attempts?: number;
  /** How many failures of one job may not count as attempts. */
  readonly excuses?: number;
  readonly trouble?: "throws" | "hangs";
  /** What the handler uses besides its input. */
  readonly uses?: "onFailure" | "checkpoint" | "transaction" | "usage";
  readonly isSentTwice?: true;
  /** It concerns unfinished jobs, so the task is paused while they are sent. */
  readonly needsBacklog?: true;
  /** Its jobs never start after waiting for more than an hour. */
  readonly expires?: true;
  readonly whenFull?: "drop" | "refuse" | "replace";
  readonly holds?: (seen: Seen) => boolean;
}

export const HOUR_MS = 3_600_000;
export const WAIT_MS = 200;
/** Only a handler that hangs gets there. */
const TIMEOUT_MS = 4_000;

const each = (holds: (call: Call, seen: Seen) => boolean) => (seen: Seen) =>
  seen.calls.every((call) => holds(call, seen));
const isLate = each(({ atMs }, { startMs }) => atMs >= startMs + WAIT_MS);
const full = (whenFull: "drop" | "refuse" | "replace"): Feature => ({
  limit: { count: 2, whenFull },
  whenFull,
  needsBacklog: true,
});

/** A new row of the option table does not compile without one here. */
const OPTIONS: Record<keyof typeof JOB_OPTIONS, Feature> = {
  queue: { value: () => "other", holds: each(({ job }) => job.queue === "other") },
  priority: { value: () => 7, holds: each(({ job }) => job.priority === 7) },
  delayMs: { value: () => WAIT_MS, holds: isLate },
  runAt: { value: (_, startMs) => new Date(startMs + WAIT_MS), holds: isLate },
  maxAttempts: { value: () => 2, attempts: 2 },
  retry: {
    value: () => ({ strategy: "fixed", baseMs: WAIT_MS, jitter: "none" }),
    trouble: "throws",
    holds: each(
      ({ n, atMs }, { calls }) =>
        !calls.some(
          (one) =>
            one.n === n && one.end === "thrown" && one.atMs < atMs && atMs < one.atMs + WAIT_MS,
        ),
    ),
  },
  attemptTimeoutMs: { value: () => TIMEOUT_MS, trouble: "hangs" },
  heartbeatTimeoutMs: { value: () => TIMEOUT_MS, trouble: "hangs" },
  queueTimeoutMs: { value: () => HOUR_MS, expires: true },
  deadlineMs: { value: () => HOUR_MS, expires: true },
  // These three promise nothing that a handler here could see, and must only not get in the way.
  cancelGraceMs: { value: () => 20_000 },
  prefers: { value: () => ({ size: "large" }) },
  fillSecrets: { value: () => true },
  // The rounds end before these do. test/manage/retention.ci.test.ts covers the deletion.
  retentionMs: { value: () => HOUR_MS },
  deadRetentionMs: { value: () => HOUR_MS },
  tags: { value: () => ["own"], holds: each(({ job }) => job.tags.includes("own")) },
  idempotencyKey: { value: (key) => key, isSentTwice: true },
  uniqueKey: { value: (key) => key, isSentTwice: true, needsBacklog: true },
  onConflict: { value: () => "reject", beside: "uniqueKey", isSentTwice: true, needsBacklog: true },
  uniqueScope: { value: () => "task", beside: "uniqueKey", isSentTwice: true, needsBacklog: true },
  debounce: {
    value: (key) => ({ key, delayMs: WAIT_MS }),
    isSentTwice: true,
    needsBacklog: true,
    holds: isLate,
  },
  inputContentType: {
    value: () => "application/octet-stream",
    holds: each(({ input }) => input instanceof Uint8Array),
  },
  requires: { value: () => ({ size: "large" }), holds: each(({ worker }) => worker === "large") },
  slots: { value: () => 2, holds: each(({ worker }) => worker === "large") },
  idempotent: {
    value: () => false,
    attempts: 1,
    holds: ({ calls }) => new Set(calls.map(({ n }) => n)).size === calls.length,
  },
};

const padding = "x".repeat(8 * 1024);

export const FEATURES: Readonly<Record<string, Feature>> = {
  ...OPTIONS,
  concurrency: { limit: { count: 1 }, holds: each(({ rivalCount }) => rivalCount === 0) },
  rate: {
    limit: { rate: { count: 1, perMs: WAIT_MS } },
    holds: ({ calls, startMs }) =>
      calls
        .filter(({ n }) => accountOf(n) === "A")
        .every(({ atMs }, index) => atMs >= startMs + index * WAIT_MS),
  },
  ordered: {
    limit: { ordered: true, whenDead: "skip" },
    trouble: "throws",
    holds: ({ calls }) =>
      calls.every(
        ({ n }, index) =>
          !calls
            .slice(0, index)
            .some((one) => one.end === "paid" && accountOf(one.n) === accountOf(n) && one.n > n),
      ),
  },
  // A job that always fails must still die. With `giveUpMs: 1`, only the failure that trips the breaker uses up no attempt, and the breaker
  // can trip again only after another job has succeeded.
  breaker: {
    limit: { breaker: { failures: 1, probeMs: WAIT_MS, probeMaxMs: WAIT_MS, giveUpMs: 1 } },
    excuses: 5,
    trouble: "throws",
    holds: ({ calls }) => {
      const [failed, ...others] = calls.filter(({ end }) => end !== "paid");
      const retry = calls.find((one) => one.job.id === failed?.job.id && one !== failed);
      if (failed === undefined || retry === undefined || others.length > 0) return true;
      return (
        retry.atMs >= failed.atMs + WAIT_MS && retry.job.failureCount === failed.job.failureCount
      );
    },
  },
  // Each job is estimated at 1 unit and uses 16. The rate's burst absorbs 5 of them, so more than a whole period of debt is left. An attempt
  // that has timed out leaves no debt, because its report never commits.
  usage: {
    limit: { count: 1, permits: 1, rate: { count: 10, perMs: WAIT_MS } },
    uses: "usage",
    holds: ({ calls }) =>
      calls
        .filter(({ n }) => accountOf(n) === "A")
        .every(({ atMs }, index, all) => {
          const before = all[index - 1];
          return before === undefined || before.end === "aborted" || atMs >= before.atMs + WAIT_MS;
        }),
  },
  drop: full("drop"),
  refuse: full("refuse"),
  replace: full("replace"),
  batch: { batch: { size: 2, waitMs: 20 }, holds: each(({ batchSize }) => batchSize <= 2) },
  // Its law needs the jobs, and is in trial.ts.
  onFailure: { uses: "onFailure", attempts: 3 },
  checkpoint: {
    uses: "checkpoint",
    trouble: "throws",
    holds: each(({ job, resumed = 0, hasSaved }, { calls }) => {
      const earlier = calls.filter((one) => one.job.id === job.id && one.job.attempt < job.attempt);
      const confirmed = earlier.findLast((one) => one.hasSaved)?.job.attempt ?? 0;
      const isOwn = resumed === 0 || earlier.some((one) => one.job.attempt === resumed);
      return hasSaved !== true || (isOwn && resumed >= confirmed);
    }),
  },
  transaction: {
    uses: "transaction",
    trouble: "throws",
    holds: each(
      ({ job, booked, end }, { calls }) =>
        end === "aborted" ||
        (calls.some((one) => one.job.id === job.id && one.job.attempt === booked) &&
          calls.every((one) => one.job.id !== job.id || (one.booked ?? booked) === booked)),
    ),
  },
  largeInput: {
    padding,
    holds: each(({ input }) => JSON.stringify(input).length > padding.length),
  },
};
