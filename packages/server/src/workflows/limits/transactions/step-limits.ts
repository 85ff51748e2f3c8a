/**
 * Gives permits to the steps of durable functions.
 *
 * Only a checkpoint takes permits, so a worker is there to use them at once. They count only while the job that sent it runs, so
 * none can leak. A step that gets none waits in a line. When its turn comes, a timer wakes its run, which records `due`, and its
 * worker asks again. Checkpoints move the lines of their keys; limits/dispatch/step-queues.ts finds what has changed without one.
 *
 * A namespace has one lock for this, taken after runs and jobs: a step's keys lead to the keys of others, in any order.
 */
import type { Db } from "../../../db/db.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { limitsToClose, type PermitKey } from "../../../engine/limits/domain/permits.ts";
import type { CheckedRecord } from "../../functions/domain/checked-record.ts";
import type { FunctionDraft } from "../../functions/domain/function-draft.ts";
import { isFinal } from "../../functions/domain/history.ts";
import { answerTo, keyOf } from "../../functions/domain/step-limit.ts";
import { admitSteps, type Claim } from "../domain/step-admission.ts";
import type { ScopedCheckpoint } from "../../functions/store/function-record.ts";
import * as store from "../store/step-claim.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";

/** Steps of one line that a transaction looks at. */
const LINE_MAX = 100;
/** How long permits are kept for a step whose turn has come. After that others pass it, until its worker asks. */
const TURN_MS = 10_000;
/** A run that has not reacted is woken again: a server of an older release may have taken its timer. */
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
    const freed = await release(tx, namespaceId, own);
    const asked = own.flatMap(claimsOf);
    const claims = [...new Map(asked.map(({ claim }) => [nameOf(claim), claim])).values()];
    // A deployment may have changed the keys of a step since its turn came.
    const [left, asking] =
      claims.length === 0
        ? [[], []]
        : await Promise.all([store.claimKeys(tx, claims), store.claimPut(tx, namespaceId, claims)]);
    const keys = [...freed, ...left.map(({ key }) => key), ...keysOf(asking)];
    const moved = await advanceQueues(tx, namespaceId, [...new Set(keys)], asking);
    const started = new Set(moved.started.map(nameOf));
    for (const { sent, claim } of asked)
      answers.set(sent, answerTo({ ...sent, limits: claim.limits }, started.has(nameOf(claim))));
    effects.push(moved.effects);
  }
  return { answers, effects: mergeEffects(effects) };
}

/** Starts the asking steps that may, and wakes those whose turn comes. The claims of the namespace are locked. */
export async function advanceQueues(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
  asking: readonly store.ClaimRow[] = [],
): Promise<{ readonly started: readonly store.ClaimRow[]; readonly effects: Effects }> {
  const [inLine, nowMs] = await Promise.all([
    store.claimsWaiting(tx, namespaceId, keys, LINE_MAX),
    store.claimClockMs(tx),
  ]);
  if (inLine.length + asking.length === 0) return { started: [], effects: {} };
  const wanted = [...new Set(keysOf([...inLine, ...asking]))];
  const [active, times] = await Promise.all([
    store.claimsActive(tx, namespaceId, wanted, { fromMs: nowMs - TURN_MS, toMs: nowMs + 1 }),
    store.stepKeyGet(tx, namespaceId, wanted),
  ]);
  const claims = new Map<number, store.ClaimRow & Claim>();
  for (const row of active)
    claims.set(row.id, { ...row, state: row.job_id === null ? "due" : "running" });
  for (const row of asking) claims.set(row.id, { ...row, state: "asking" });
  for (const [line, rows] of Map.groupBy(inLine, (row) => row.line ?? "")) {
    for (const row of rows) {
      const lastOf = row === rows[LINE_MAX - 1] ? line : undefined;
      claims.set(row.id, { ...row, state: "waiting", lastOf });
    }
  }
  const stored = new Map<string, PermitKey>();
  for (const { key, next_ms: next, opens_ms: opens } of times) {
    const nextInMs = next === null ? undefined : next - nowMs;
    stored.set(key, { inUse: 0, nextInMs, closedForMs: Math.max(0, (opens ?? 0) - nowMs) });
  }
  const { started, waiting, nextMs } = admitSteps([...claims.values()], stored, nowMs);
  // After a deployment steps ask again before their turn, but not a whole backlog at once.
  const hasRoom = active.filter((row) => (row.line ?? row.job_id) === null).length < LINE_MAX;
  const outdated = inLine.filter((row) => hasRoom && row.is_outdated).slice(0, LINE_MAX);
  const early = new Set(outdated.map(({ id }) => id));
  const changed = waiting.flatMap(({ claim, line, inMs: turnInMs }) => {
    const inMs = early.has(claim.id) ? 0 : turnInMs;
    const dueMs = Number.isFinite(inMs) ? nowMs + Math.ceil(inMs) : null;
    const wokenMs = nowMs - (claim.due_ms ?? 0);
    const isWoken = inMs === 0 && wokenMs >= 0 && wokenMs < WAKE_AGAIN_MS;
    if (isWoken || (line === claim.line && dueMs === claim.due_ms)) return [];
    return [{ id: claim.id, run_id: claim.run_id, line, due_ms: dueMs }];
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
  return { started, effects: timers.length === 0 ? {} : { timerInMs: firstMs - nowMs } };
}

/** Takes the steps that a decision has ended or discarded out of their lines. */
export async function leaveQueues(
  tx: Db,
  { facts, records, anew, end }: FunctionDraft,
): Promise<void> {
  if ((anew ?? end) !== undefined) return store.claimWithdraw(tx, facts.id);
  const names = records.flatMap((one) => (one.kind === "step" && isFinal(one) ? one.name : []));
  if (names.length > 0) await store.claimWithdraw(tx, facts.id, names);
}

/** @returns the keys whose permits came back */
async function release(
  tx: Db,
  namespaceId: number,
  checkpoints: readonly ScopedCheckpoint[],
): Promise<readonly string[]> {
  const ended = checkpoints.flatMap(({ runId, records }) =>
    records.flatMap(({ record: { name, attempts = 0 }, release: given }) =>
      given ? [{ run_id: runId, step: name, attempt: attempts, closes_ms: given.closesMs }] : [],
    ),
  );
  if (ended.length === 0) return [];
  const [rows, nowMs] = await Promise.all([store.claimRelease(tx, ended), store.claimClockMs(tx)]);
  const closed = rows.flatMap(({ limits, closes_ms: forMs }) => {
    // Like those of a task, none of them is for the whole namespace.
    const own = limits.map(({ name = "", key, rate }) => ({ name, key, rate, task: name }));
    const keys = forMs > 0 ? limitsToClose(own).map(keyOf) : [];
    return keys.map((key) => ({ key, next_ms: null, opens_ms: nowMs + forMs }));
  });
  if (closed.length > 0) await store.stepKeyPut(tx, namespaceId, closed);
  return keysOf(rows);
}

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

function nameOf(claim: Pick<store.ClaimRow, "run_id" | "step">): string {
  return `${claim.run_id} ${claim.step}`;
}
