/**
 * Gives permits to the steps of durable functions.
 *
 * Only a checkpoint takes permits, so a worker is there to use them at once. They count only while the job that sent the checkpoint runs,
 * so none can leak. A step that gets no permits waits in the queue of a key. When it is due, a timer wakes its run, which records `due`,
 * and its worker asks again. Each checkpoint advances the queues of its keys. dispatch/step-queues.ts finds the changes that no checkpoint
 * reports.
 *
 * A namespace has one lock for all this, taken after runs and jobs. Locks for single keys could deadlock: the steps that wait for one key
 * have further keys, which are found in no fixed order.
 */
import type { Db } from "../../../db/db.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { closedForMs } from "../../../engine/limits/domain/breaker.ts";
import type { PermitKey } from "../../../engine/limits/domain/permits.ts";
import type { CheckedRecord } from "../../functions/domain/checked-record.ts";
import type { FunctionDraft } from "../../functions/domain/function-draft.ts";
import { isFinal } from "../../functions/domain/history.ts";
import { answerTo, keyOf, type Grant } from "../../functions/domain/step-limit.ts";
import { admitSteps, type Claim } from "../domain/step-admission.ts";
import type { ScopedCheckpoint } from "../../functions/store/function-record.ts";
import * as store from "../store/step-claim.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";
import { breakersOf, grantOf, nameOf, releaseSteps } from "./step-reports.ts";

/** How many steps of one queue a transaction reads. */
const QUEUE_READ_MAX = 100;
/** How long permits are reserved for a step that is due. If its worker has not asked by then, later steps pass it until it does. */
const RESERVED_MS = 10_000;
/** A due step whose run has not reacted after this time is woken again, so that a lost timer does not strand it. */
const WAKE_AGAIN_MS = 1_000;

export interface LimitedCheckpoint extends ScopedCheckpoint {
  readonly workflow: string;
}

/** Takes permits back, and answers the requests for permits. @param checkpoints their runs and jobs are locked */
export async function exchangePermits(
  tx: Db,
  checkpoints: readonly LimitedCheckpoint[],
): Promise<{
  readonly answers: ReadonlyMap<CheckedRecord, CheckedRecord>;
  readonly effects: Effects;
}> {
  const byNamespace = Map.groupBy(checkpoints, ({ namespaceId }) => namespaceId);
  const namespaceIds = [...byNamespace.keys()].toSorted((a, b) => a - b);
  await store.claimLock(tx, namespaceIds);
  const answers = new Map<CheckedRecord, CheckedRecord>();
  const effects: Effects[] = [];
  for (const [namespaceId, own] of byNamespace) {
    // First, so that the steps that ask in these checkpoints can use the permits.
    const freed = await releaseSteps(tx, namespaceId, own);
    const asked = own.flatMap(claimsOf);
    // A step may ask more than once in these checkpoints, and one statement cannot write a row twice.
    const claims = [...new Map(asked.map(({ claim }) => [nameOf(claim), claim])).values()];
    // Read the former keys before they are overwritten. A deployment may have changed a step's keys since it became due, and the queues of
    // its former keys must advance too.
    const [left, asking] =
      claims.length === 0
        ? [[], []]
        : await Promise.all([store.claimKeys(tx, claims), store.claimPut(tx, namespaceId, claims)]);
    const keys = [...freed, ...left.map(({ key }) => key), ...keysOf(asking)];
    const moved = await advanceQueues(tx, namespaceId, [...new Set(keys)], asking);
    for (const { sent, claim } of asked)
      answers.set(
        sent,
        answerTo({ ...sent, limits: claim.limits }, moved.grants.get(nameOf(claim))),
      );
    effects.push(moved.effects);
  }
  return { answers, effects: mergeEffects(effects) };
}

/**
 * Advances the queues of these keys. It starts the asking steps that get their permits, queues the others, and sets a timer for each step
 * that becomes due. The transaction must have locked the claims of the namespace.
 */
export async function advanceQueues(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
  asking: readonly store.ClaimRow[] = [],
): Promise<{ readonly grants: ReadonlyMap<string, Grant>; readonly effects: Effects }> {
  const [queued, nowMs] = await Promise.all([
    store.claimsWaiting(tx, namespaceId, keys, QUEUE_READ_MAX),
    store.claimClockMs(tx),
  ]);
  if (queued.length + asking.length === 0) return { grants: new Map(), effects: {} };
  // A step needs all its keys, so the decision also needs the use of keys that the caller has not named.
  const wanted = [...new Set(keysOf([...queued, ...asking]))];
  const [active, times, breakers] = await Promise.all([
    store.claimsActive(tx, namespaceId, wanted, { fromMs: nowMs - RESERVED_MS, toMs: nowMs + 1 }),
    store.stepKeyGet(tx, namespaceId, wanted),
    breakersOf(tx, namespaceId, [...queued, ...asking]),
  ]);
  const claims = new Map<number, store.ClaimRow & Claim>();
  for (const row of active)
    claims.set(row.id, { ...row, state: row.job_id === null ? "due" : "running" });
  for (const row of asking) claims.set(row.id, { ...row, state: "asking" });
  for (const [queue, rows] of Map.groupBy(queued, (row) => row.line ?? "")) {
    for (const row of rows) {
      const lastOf = row === rows[QUEUE_READ_MAX - 1] ? queue : undefined;
      claims.set(row.id, { ...row, state: "waiting", lastOf });
    }
  }
  const stored = new Map<string, PermitKey>();
  for (const { key, next_ms: next, opens_ms: opens } of times) {
    const nextInMs = next === null ? undefined : next - nowMs;
    stored.set(key, { inUse: 0, nextInMs, closedForMs: Math.max(0, (opens ?? 0) - nowMs) });
  }
  for (const [key, state] of breakers) {
    const known = stored.get(key);
    const closedMs = Math.max(known?.closedForMs ?? 0, closedForMs(state, nowMs));
    stored.set(key, { ...known, inUse: 0, closedForMs: closedMs, concurrency: state?.concurrency });
  }
  const { started, waiting, nextMs } = admitSteps([...claims.values()], stored, nowMs);
  // `is_outdated` says that a newer worker has replaced the one that asked, so the step may have other limits. It is woken before it is
  // due, and asks again with the new code. A claim without `line` and `job_id` was woken and has yet to ask. `hasRoom` counts those, only
  // so that a whole backlog is not replayed at once.
  const hasRoom = active.filter((row) => (row.line ?? row.job_id) === null).length < QUEUE_READ_MAX;
  const outdated = queued.filter((row) => hasRoom && row.is_outdated).slice(0, QUEUE_READ_MAX);
  const early = new Set(outdated.map(({ id }) => id));
  const changed = waiting.flatMap(({ claim, line: queue, inMs: dueInMs }) => {
    const inMs = early.has(claim.id) ? 0 : dueInMs;
    const dueMs = Number.isFinite(inMs) ? nowMs + Math.ceil(inMs) : null;
    const wokenMs = nowMs - (claim.due_ms ?? 0);
    const isWoken = inMs === 0 && wokenMs >= 0 && wokenMs < WAKE_AGAIN_MS;
    // Skip a step that was woken a moment ago, or whose queue and time are unchanged. Otherwise each pass would add a timer.
    if (isWoken || (queue === claim.line && dueMs === claim.due_ms)) return [];
    return [{ id: claim.id, run_id: claim.run_id, line: queue, due_ms: dueMs }];
  });
  const timers = changed.flatMap(({ run_id: runId, due_ms: dueMs }) =>
    dueMs === null ? [] : [resumeTimer(runId, "woken", dueMs)],
  );
  const used = Array.from(nextMs, ([key, next]) => ({ key, next_ms: next, opens_ms: null }));
  await Promise.all([
    changed.length > 0 && store.claimWait(tx, changed),
    timers.length > 0 && timerInsert(tx, timers),
    used.length > 0 && store.stepKeyPut(tx, namespaceId, used),
  ]);
  const firstMs = timers.reduce((least, { dueMs = nowMs }) => Math.min(least, dueMs), Infinity);
  const grants = new Map(started.map((claim) => [nameOf(claim), grantOf(claim, breakers, nowMs)]));
  return { grants, effects: timers.length === 0 ? {} : { timerInMs: firstMs - nowMs } };
}

/** Withdraws the claims of the steps that a decision has ended or discarded, so that no permits are reserved for them. */
export async function leaveQueues(
  tx: Db,
  { facts, records, anew, end }: FunctionDraft,
): Promise<void> {
  if ((anew ?? end) !== undefined) return store.claimWithdraw(tx, facts.id);
  const names = records.flatMap((one) => (one.kind === "step" && isFinal(one) ? one.name : []));
  if (names.length > 0) await store.claimWithdraw(tx, facts.id, names);
}

/** The claims that the records of a checkpoint ask for. Each is for the next attempt of its step. */
function claimsOf(
  checkpoint: LimitedCheckpoint,
): readonly { readonly sent: CheckedRecord; readonly claim: store.NewClaim }[] {
  const { runId, jobId, attempt, workflow, records } = checkpoint;
  const fence = { run_id: runId, job_id: jobId, job_attempt: attempt };
  return records.flatMap((sent) => {
    const { name: step, attempts = 0 } = sent.record;
    const limits = sent.limits?.map((one) => ({ ...one, name: one.name ?? `${workflow}/limit` }));
    if (limits === undefined) return [];
    const claim = { ...fence, step, attempt: attempts + 1, limits, keys: limits.map(keyOf) };
    return [{ sent, claim }];
  });
}

function keysOf(claims: readonly Pick<Claim, "limits">[]): readonly string[] {
  return claims.flatMap(({ limits }) => limits.map(keyOf));
}
