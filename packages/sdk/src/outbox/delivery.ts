/**
 * Moves outbox entries to Baton, each exactly once.
 *
 * An entry is always sent under its request id. Baton commits a receipt with the job or run, refuses the id from then on, and keeps
 * the receipt until the relay has deleted the entry and releases it. So an entry can be sent again after any crash, however much
 * later, and the user's own keys stay free for the user. Claims only save work: two relays may send the same entry.
 *
 * Before an entry is set aside, `Recover` either finds that an earlier attempt was accepted, or makes the request id void.
 *
 * Only Baton knows which jobs are ordered. It refuses those with `order_required`, and they are sent again behind all earlier jobs.
 */
import { Semaphore } from "../base/memory/semaphore.ts";
import { BatonError } from "../base/errors.ts";
import { RECOVERY_MS_MAX } from "../base/limits.ts";
import type { WorkerLogger } from "../base/logger.ts";
import { parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import type { ClientValues } from "../values/client-values.ts";
import { messageOf } from "../worker/job-error.ts";
import { eventOfEntry, jobOfEntry, runOfEntry, signalOfEntry } from "./stored-entry.ts";
import {
  entriesBehind,
  entryFail,
  jobsUpTo,
  type ClaimedEntry,
  type Failure,
  type OutboxPool,
} from "./store.ts";
import { EVENT_ENTRY } from "./transaction.ts";

export type EntryRequest = Awaited<
  ReturnType<typeof jobOfEntry | typeof runOfEntry | typeof signalOfEntry | typeof eventOfEntry>
>;

/** The way of one namespace's entries to Baton: from a relay, or within a server. Calls of Baton throw only BatonError. */
export interface Route<Entry extends ClaimedEntry = ClaimedEntry> {
  readonly pool: OutboxPool;
  readonly logger: WorkerLogger;
  readonly values: ClientValues;
  claim(): Promise<readonly Entry[]>;
  send(request: EntryRequest, entry: Entry): Promise<unknown>;
  /** What the entry's request has created. If nothing, it never will. */
  recover(entry: Entry): Promise<readonly unknown[]>;
  /** Deletes accepted entries. */
  finish(ids: readonly string[]): Promise<void>;
}

const OUT_OF_ORDER = "order_required";
const RETRY_MS_MAX = 30_000;
/** About a day of retries. */
const UNKNOWN_ATTEMPTS_MAX = 2_880;
/** About a minute, which outlasts a claim. */
const EARLY_ATTEMPTS_MAX = 9;
const ERROR_CHARACTERS_MAX = 2_000;
/** A claim bounds only text. */
const PARSED_OPTIONS = new Semaphore(32 * 1024 * 1024, 64 * 1024);

/** The same entry would be refused again. */
const PERMANENT_CODES: ReadonlySet<string> = new Set([
  ...[
    "invalid_argument",
    "invalid_input",
    "invalid_workflow",
    "malformed_json",
    "payload_too_large",
    "opaque_value",
  ],
  ...["idempotency_conflict", "unique_conflict", "plugin_refused"],
  ...["run_not_found", "run_finished", "change_refused"],
]);
/** A typing mistake, or a worker that is not deployed yet; a slow schema, or a busy server. */
const UNKNOWN_CODES: ReadonlySet<string> = new Set([
  "task_not_found",
  "workflow_not_found",
  "input_check_timed_out",
]);

/** @returns the request ids of the entries that were deleted; undefined when none was due */
export async function deliverDue<Entry extends ClaimedEntry>(
  route: Route<Entry>,
): Promise<string[] | undefined> {
  // The wall clock, which also counts the time for which the machine is suspended.
  const claimedAtMs = Date.now();
  const entries = await route.claim();
  if (entries.length === 0) return undefined;
  // An app event takes those behind it along: a claim for each would read the whole backlog each time.
  const event = entries.find(isEvent);
  const behind = event === undefined ? [] : await entriesBehind(route.pool, event.id);
  const outcomes = await Promise.all(entries.map((entry) => deliver(route, entry, claimedAtMs)));
  const done = await settle(route, entries, outcomes);
  if (event !== undefined && done.includes(event.requestId))
    done.push(...(await deliverInOrder(route, behind, claimedAtMs)));
  const early = entries.flatMap(({ id }, index) =>
    outcomes[index]?.code === OUT_OF_ORDER ? id : [],
  );
  if (early.length > 0)
    done.push(...(await deliverInOrder(route, await jobsUpTo(route.pool, early), claimedAtMs)));
  return done;
}

/** Stops at the first that is not accepted. Several relays can do this at once: none gets ahead of an entry. */
async function deliverInOrder(
  route: Route,
  line: readonly ClaimedEntry[],
  claimedAtMs: number,
): Promise<string[]> {
  const outcomes: (Failure | undefined)[] = [];
  for (const entry of line) {
    const failure = await deliver(route, entry, claimedAtMs);
    if (failure?.isRequestVoid === false) {
      // Its own retries record the error.
      route.logger.warn("outbox entry not accepted; later ones wait", {
        id: entry.id,
        name: entry.name,
        code: failure.code,
      });
      break;
    }
    outcomes.push(failure);
    if (failure?.retryInMs !== undefined) break;
  }
  return settle(route, line.slice(0, outcomes.length), outcomes);
}

/** @returns the request ids of the entries that were deleted */
async function settle(
  route: Route,
  entries: readonly ClaimedEntry[],
  outcomes: readonly (Failure | undefined)[],
): Promise<string[]> {
  const { pool, logger } = route;
  const accepted = entries.filter((_, index) => outcomes[index] === undefined);
  const failures = entries.flatMap(({ id, requestId, name, attempts }, index) => {
    const failure = outcomes[index];
    return failure === undefined ? [] : [{ ...failure, id, requestId, name, attempts }];
  });
  if (accepted.length > 0) {
    await route.finish(accepted.map(({ id }) => id));
  }
  if (failures.length > 0) await entryFail(pool, failures);
  // Without the message, which can quote the input.
  for (const { id, name, code, retryInMs, attempts } of failures) {
    if (retryInMs === undefined) logger.error("outbox entry set aside", { id, name, code });
    else if (attempts === 1 && code !== OUT_OF_ORDER)
      logger.warn("outbox entry not accepted; retrying", { id, name, code });
  }
  return accepted.map(({ requestId }) => requestId);
}

function isEvent({ kind, name }: ClaimedEntry): boolean {
  return kind === "run" && name === EVENT_ENTRY;
}

/** @returns undefined when Baton has the entry, from this attempt or an earlier one */
async function deliver(
  route: Route,
  entry: ClaimedEntry,
  claimedAtMs: number,
): Promise<Failure | undefined> {
  const { attempts } = entry;
  const backoffMs = Math.min(RETRY_MS_MAX, 250 * 2 ** (attempts - 1));
  let refusal: Pick<Failure, "code" | "message">;
  try {
    await PARSED_OPTIONS.during(parsedBytesOf(entry.options), () =>
      send(route, entry, claimedAtMs),
    );
    return undefined;
  } catch (error) {
    refusal = reasonOf(error);
  }
  const isPermanent =
    (PERMANENT_CODES.has(refusal.code) && !mayPrecedeStart(entry, refusal.code)) ||
    (UNKNOWN_CODES.has(refusal.code) && attempts >= UNKNOWN_ATTEMPTS_MAX);
  if (!isPermanent && refusal.code !== "request_id_used") {
    return { ...refusal, retryInMs: backoffMs, isRequestVoid: false };
  }
  try {
    if ((await route.recover(entry)).length > 0) return undefined;
    return { ...refusal, retryInMs: isPermanent ? undefined : 0, isRequestVoid: true };
  } catch (error) {
    return { ...reasonOf(error), retryInMs: backoffMs, isRequestVoid: false };
  }
}

/** A message to a key can overtake the entry that starts its run. The name of its entry is workflow and key. */
function mayPrecedeStart({ kind, name, attempts }: ClaimedEntry, code: string): boolean {
  const isToKey = kind === "signal" && name.includes(" ");
  return (
    isToKey &&
    attempts < EARLY_ATTEMPTS_MAX &&
    (code === "run_not_found" || code === "run_finished")
  );
}

async function send(route: Route, entry: ClaimedEntry, claimedAtMs: number): Promise<void> {
  const readers = { job: jobOfEntry, run: runOfEntry, signal: signalOfEntry };
  const given = await (isEvent(entry) ? eventOfEntry : readers[entry.kind])(entry);
  await route.values.sendOne(given, async (request) => {
    // Another relay may have finished the entry meanwhile, and a released receipt expires.
    if (Math.abs(Date.now() - claimedAtMs) > RECOVERY_MS_MAX) {
      throw new BatonError(
        "deadline_exceeded",
        "the relay was suspended after it claimed the entry",
      );
    }
    await route.send(request, entry);
  });
}

/** Calls throw only BatonError: anything else comes from reading the entry. The message is fit for a text column. */
function reasonOf(error: unknown): Pick<Failure, "code" | "message"> {
  return {
    code: error instanceof BatonError ? error.code : "invalid_argument",
    message: messageOf(error).slice(0, ERROR_CHARACTERS_MAX).toWellFormed().replaceAll("\0", ""),
  };
}
