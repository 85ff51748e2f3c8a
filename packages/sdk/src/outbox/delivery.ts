/**
 * Moves outbox entries to Baton, each exactly once.
 *
 * An entry is always sent under its request id. Baton commits a receipt with the job or run, refuses the id from then on, and keeps
 * the receipt until the relay has deleted the entry and releases it. So an entry can be sent again after any crash, however much
 * later, and the user's own keys stay free for the user. Claims only save work: two relays may send the same entry.
 *
 * Before an entry is quarantined, `Recover` either finds that an earlier attempt was accepted, or makes the request id void.
 *
 * Entries that cannot affect each other are sent together, and so share commits. For the others, see line.ts.
 */
import { backoffMs } from "../base/backoff.ts";
import { Semaphore } from "../base/memory/semaphore.ts";
import { BatonError } from "../base/errors.ts";
import { RECOVERY_MS_MAX } from "../base/limits.ts";
import type { WorkerLogger } from "../base/logger.ts";
import { parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import type { EmitRequest } from "../gen/baton/v1/app_event.ts";
import type { ClientValues } from "../values/client-values.ts";
import { messageOf } from "../worker/job-error.ts";
import { eventOfEntry, jobOfEntry, runOfEntry, signalOfEntry } from "./stored-entry.ts";
import { HeldKeys, ORDER_REQUIRED, PARKED, REFUSALS } from "./held-keys.ts";
import type { KeyedEntry, Line } from "./line.ts";
import {
  entryFail,
  GIVEN_UP,
  isGivenUp,
  REORDERED,
  type ClaimedEntry,
  type Failure,
  type OutboxPool,
} from "./store.ts";

export type EntryRequest = Awaited<
  ReturnType<typeof jobOfEntry | typeof runOfEntry | typeof signalOfEntry | typeof eventOfEntry>
>;

/** How one namespace's entries reach Baton: from a relay, or within a server. Its calls to Baton throw only BatonError. */
export interface Route<Entry extends ClaimedEntry = ClaimedEntry> {
  readonly pool: OutboxPool;
  readonly logger: WorkerLogger;
  readonly values: ClientValues;
  readonly line: Line;
  claim(): Promise<readonly Entry[]>;
  send(request: EntryRequest, entry: Entry): Promise<unknown>;
  /** Commits the first of these events together, in their order. @returns how many */
  emitFirst?(requests: readonly EmitRequest[], entries: readonly Entry[]): Promise<number>;
  /** The jobs or runs that the entry's request has created. If there are none, the request id becomes void. */
  recover(entry: Entry): Promise<readonly unknown[]>;
  /** Deletes accepted entries. */
  finish(ids: readonly string[]): Promise<void>;
}

const RETRY_MS_MAX = 30_000;
/** About a day of retries. */
const UNKNOWN_ATTEMPTS_MAX = 2_880;
/** About a minute, which outlasts a claim. */
const EARLY_ATTEMPTS_MAX = 9;
const ERROR_CHARACTERS_MAX = 2_000;
/** Size limit of an event that shares a commit with others. Larger events gain little, and must go through the memory budget. */
const SHARING_CHARACTERS_MAX = 16 * 1024;
/** The memory budget for parsed options. A claim limits only their size as text. */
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
/** Errors that may be permanent (a misspelt name, a slow schema) or temporary (a worker that is not deployed yet, a busy server). */
const UNKNOWN_CODES: ReadonlySet<string> = new Set([
  "task_not_found",
  "workflow_not_found",
  "input_check_timed_out",
]);

/** @returns the request ids of the entries that were deleted; undefined when none was due */
export async function deliverDue<Entry extends ClaimedEntry>(
  route: Route<Entry>,
): Promise<string[] | undefined> {
  await route.line.wake();
  // The wall clock, which also counts the time for which the machine is suspended.
  const claimedAtMs = Date.now();
  const entries = await route.claim();
  if (entries.length === 0) return undefined;
  let ordered;
  try {
    ordered = await route.line.order(entries);
  } catch (error) {
    if (!(error instanceof BatonError)) throw error;
    // Reading the order keys has failed. Baton has not seen the entries, so the error must not be stored as a refusal of them.
    const { code, message } = reasonOf(error);
    const reason = { code: REFUSALS.includes(code) ? "unavailable" : code, message };
    return settle(route, new Map(entries.map((entry) => [entry, retryOf(entry, reason)])));
  }
  return settle(route, await deliverInOrder(route, ordered.entries, ordered.held, claimedAtMs));
}

/** Undefined: Baton has the entry. */
type Outcomes = Map<ClaimedEntry, Failure | undefined>;

/**
 * Sends the entries in rounds. Each round has the entries that wait for no earlier entry.
 *
 * @param held the keys of entries outside this claim; those of entries that are not accepted are added
 */
async function deliverInOrder(
  route: Route,
  entries: readonly KeyedEntry<ClaimedEntry>[],
  held: HeldKeys,
  claimedAtMs: number,
): Promise<Outcomes> {
  const outcomes: Outcomes = new Map();
  const note = (entry: KeyedEntry<ClaimedEntry>, failure: Failure | undefined): void => {
    outcomes.set(entry, failure);
    const stays = failure?.retryInMs !== undefined;
    if (failure !== undefined && failure.code !== GIVEN_UP)
      held.add({ ...entry, isQuarantined: !stays }, failure.code);
    if (stays ? isWait(failure) : entry.attempts > 1) route.line.note(stays ? "parked" : "gone");
  };
  let mayShare = route.emitFirst !== undefined;
  for (let rest = entries; rest.length > 0; rest = rest.filter((entry) => !outcomes.has(entry))) {
    const emitted = mayShare ? await emitTogether(route, freeEvents(rest, held), claimedAtMs) : [];
    for (const entry of emitted) note(entry, undefined);
    if (emitted.length > 0) continue;
    // Events are not grouped again: another try in each round would read the same events repeatedly.
    mayShare = false;
    const ahead = new HeldKeys();
    const round = [];
    for (const entry of rest) {
      const blocker = held.blockerOf(entry);
      if (blocker !== undefined && !isGivenUp(entry)) {
        note(entry, parkingOf(blocker));
        continue;
      }
      if (ahead.blockerOf(entry) === undefined) round.push(entry);
      ahead.add(entry, null);
    }
    await Promise.all(
      round.map(async (entry) => note(entry, await deliver(route, entry, claimedAtMs))),
    );
  }
  return outcomes;
}

/** Small events without an error that wait only for each other, as those of one subscriber do. */
function freeEvents(entries: readonly KeyedEntry<ClaimedEntry>[], held: HeldKeys) {
  if (entries.every(({ kind }) => kind !== "event")) return [];
  const others = new HeldKeys();
  return entries.filter((entry) => {
    const { kind, errorCode, input, options } = entry;
    const isFree =
      kind === "event" &&
      errorCode === null &&
      input.length + options.length <= SHARING_CHARACTERS_MAX &&
      (held.blockerOf(entry) ?? others.blockerOf(entry)) === undefined;
    if (!isFree) others.add(entry, null);
    return isFree;
  });
}

/** @returns the events that are known to be accepted */
async function emitTogether<Entry extends ClaimedEntry>(
  route: Route,
  events: readonly Entry[],
  claimedAtMs: number,
): Promise<readonly Entry[]> {
  if (events.length < 2) return [];
  try {
    const count = await route.values.send(
      await Promise.all(events.map(eventOfEntry)),
      async (requests) => {
        requireRecent(claimedAtMs);
        return route.emitFirst?.(requests, events);
      },
    );
    return events.slice(0, count ?? 0);
  } catch {
    // The events are then sent one by one, so that each gets its own error, or finds its receipt.
    return [];
  }
}

function parkingOf(blockerId: string): Failure {
  return {
    code: PARKED,
    message: `It waits for the earlier entry ${blockerId}.`,
    retryInMs: RETRY_MS_MAX,
    isRequestVoid: false,
  };
}

function isWait({ code }: Pick<Failure, "code">): boolean {
  return code === PARKED || code === ORDER_REQUIRED;
}

function retryOf({ attempts }: ClaimedEntry, reason: Pick<Failure, "code" | "message">): Failure {
  const retryInMs = backoffMs(attempts - 1, 250, RETRY_MS_MAX);
  return { ...reason, retryInMs, isRequestVoid: false };
}

/** @returns the request ids of the entries that were deleted */
async function settle(route: Route, outcomes: Outcomes): Promise<string[]> {
  const { pool, logger } = route;
  const accepted = [...outcomes].flatMap(([entry, failure]) =>
    failure === undefined ? entry : [],
  );
  const failures = [...outcomes].flatMap(([entry, failure]) => {
    if (failure === undefined) return [];
    const { id, requestId, name, errorCode, isReordered } = entry;
    const message = isReordered ? REORDERED + failure.message : failure.message;
    return [{ ...failure, message, id, requestId, name, errorCode }];
  });
  if (accepted.length > 0) {
    await route.finish(accepted.map(({ id }) => id));
  }
  if (failures.length > 0) await entryFail(pool, failures);
  // The log omits the error message, which can quote the input.
  for (const { id, name, code, retryInMs, errorCode } of failures) {
    if (retryInMs === undefined) logger.error("outbox entry quarantined", { id, name, code });
    else if (errorCode === null && !isWait({ code }))
      logger.warn("outbox entry not accepted; retrying", { id, name, code });
  }
  return accepted.map(({ requestId }) => requestId);
}

/** @returns undefined when Baton has the entry, from this attempt or an earlier one */
async function deliver(
  route: Route,
  entry: ClaimedEntry,
  claimedAtMs: number,
): Promise<Failure | undefined> {
  const { attempts } = entry;
  if (isGivenUp(entry))
    return fence(route, entry, { code: GIVEN_UP, message: "It was given up." }, true);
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
  if (!isPermanent && refusal.code !== "request_id_used") return retryOf(entry, refusal);
  return fence(route, entry, refusal, isPermanent);
}

/** Makes the request id void. @returns undefined when an earlier attempt was accepted */
async function fence(
  route: Route,
  entry: ClaimedEntry,
  refusal: Pick<Failure, "code" | "message">,
  isPermanent: boolean,
): Promise<Failure | undefined> {
  try {
    if ((await route.recover(entry)).length > 0) return undefined;
    return { ...refusal, retryInMs: isPermanent ? undefined : 0, isRequestVoid: true };
  } catch (error) {
    return retryOf(entry, reasonOf(error));
  }
}

/** A message to a key can be written before the entry that starts its run. The name of its entry is workflow and key. */
function mayPrecedeStart({ kind, name, attempts }: ClaimedEntry, code: string): boolean {
  const isToKey = kind === "signal" && name.includes(" ");
  return (
    isToKey &&
    attempts < EARLY_ATTEMPTS_MAX &&
    (code === "run_not_found" || code === "run_finished")
  );
}

async function send(route: Route, entry: ClaimedEntry, claimedAtMs: number): Promise<void> {
  const readers = { job: jobOfEntry, run: runOfEntry, signal: signalOfEntry, event: eventOfEntry };
  const given = await readers[entry.kind](entry);
  await route.values.sendOne(given, async (request) => {
    requireRecent(claimedAtMs);
    await route.send(request, entry);
  });
}

/**
 * Refuses to send after an old claim. Another relay may have delivered the entry, and once its receipt expires, it would be accepted twice.
 */
function requireRecent(claimedAtMs: number): void {
  if (Math.abs(Date.now() - claimedAtMs) > RECOVERY_MS_MAX)
    throw new BatonError("deadline_exceeded", "the relay was suspended after it claimed the entry");
}

/** Only the code is stored, and a rate limit or a busy server must not look like a full quota, queue or mailbox. */
function codeOf({ code, details }: BatonError): string {
  const isRate = "isRate" in details;
  const isFull = !isRate && ["quota", "queue", "runId"].some((name) => name in details);
  return code === "resource_exhausted" && !isFull ? "unavailable" : code;
}

/** Calls throw only BatonError: anything else comes from reading the entry. The message is fit for a text column. */
function reasonOf(error: unknown): Pick<Failure, "code" | "message"> {
  return {
    code: error instanceof BatonError ? codeOf(error) : "invalid_argument",
    message: messageOf(error).slice(0, ERROR_CHARACTERS_MAX).toWellFormed().replaceAll("\0", ""),
  };
}
