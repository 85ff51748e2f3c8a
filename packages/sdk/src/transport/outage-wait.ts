/**
 * Lets the calls that a handler makes to Baton wait through an outage. The handler itself keeps running then (ADR 35). If its call
 * failed after the usual timeout, the job would run again, and a child job whose response was lost would be submitted twice.
 */
import { AsyncLocalStorage } from "node:async_hooks";

import type { BatonError } from "../base/errors.ts";
import { RECOVERY_MS_MAX } from "../base/limits.ts";
import type { Warnings } from "../base/warnings.ts";
import { CALLING, type CallingHandler } from "../portable/calling-handler.ts";
import type { FollowUps } from "./follow-ups.ts";

/** Asked when a call would give up with this error. True gives the call another full timeout. */
export type OutageWait = (error: BatonError) => boolean;

/** The attempt, batch or step whose handler makes a call. */
export interface CallingAttempt {
  /** False if the handler is aborted in an outage. Its calls then keep their usual timeouts, which released programs rely on. */
  readonly outlastsLease: boolean;
  /** A call that outlives its attempt stops waiting, because the next attempt makes the same call. */
  readonly isRunning: boolean;
  /** Absent for the code of a function between its steps. */
  readonly followUps?: FollowUps | undefined;
}

interface Calling extends CallingHandler {
  readonly attempt?: CallingAttempt;
  readonly startedBy?: () => string | undefined;
  readonly followUps?: FollowUps | undefined;
}

const registry: typeof globalThis & { [CALLING]?: AsyncLocalStorage<Calling> } = globalThis;
const callingAttempt = (registry[CALLING] ??= new AsyncLocalStorage());

/** Runs a handler, so that the calls of all clients in its async context know their attempt. */
export function withOutageWaits<Result>(
  attempt: CallingAttempt,
  handler: () => Result,
  startedBy: string,
): Result {
  // Calls are linked to the job only while it runs. A timer that the handler has started can later work for other customers, and an erasure
  // of this job must not delete that work.
  const { followUps } = attempt;
  const whileRunning = (): string | undefined =>
    attempt.isRunning || followUps?.isOpen === true ? startedBy : undefined;
  return callingAttempt.run({ attempt, startedBy: whileRunning, followUps }, handler);
}

/** Makes calls for a job, whatever the async context is. */
export function asCallingJob<Result>(
  attempt: CallingAttempt,
  jobId: string,
  calls: () => Result,
): Result {
  const calling = callingAttempt.getStore();
  // Inside the attempt's own async context, that context has the right keys, because the call may be within a `ctx.transaction`.
  const { followUps } = calling?.attempt === attempt ? calling : attempt;
  const named: Calling = { ...calling, startedBy: () => jobId, followUps, isJobNamed: true };
  return callingAttempt.run(named, calls);
}

/** Runs a part of a handler whose calls have keys of their own. */
export function withFollowUps<Result>(followUps: FollowUps, calls: () => Result): Result {
  return callingAttempt.run({ ...callingAttempt.getStore(), followUps }, calls);
}

/** The `startedBy` of the requests that begin now: the job or batch of the calling handler. An erasure follows this link. */
export function callingJob(): string | undefined {
  return callingAttempt.getStore()?.startedBy?.();
}

/** The wait for a call that begins now, or undefined outside such a handler. The warning also reveals a client with a wrong address. */
export function beginOutageWait(warnings: Warnings): OutageWait | undefined {
  const attempt = callingAttempt.getStore()?.attempt;
  if (attempt?.isRunning !== true || !attempt.outlastsLease) return undefined;
  // The wait is limited to the time for which a lost response can be recovered.
  const endsAtMs = performance.now() + RECOVERY_MS_MAX;
  return ({ code, message }) => {
    if (!attempt.isRunning || performance.now() >= endsAtMs) return false;
    warnings.tell(
      `a handler's call to Baton failed with ${code}, and is retried for up to 5 minutes`,
      {
        cause: message,
      },
    );
    return true;
  };
}
