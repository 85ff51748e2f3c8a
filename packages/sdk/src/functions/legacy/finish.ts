/** What follows the code of a function: its compensations, and the result of its job. */
import { Fatal } from "../../jobs/control-errors.ts";
import { messageOf } from "../../worker/job-error.ts";
import { compensate, type Undoing } from "./compensation.ts";
import { cutOffSteps } from "./cut-off-steps.ts";
import { failureOf } from "../core/failure.ts";
import type { FunctionEnd } from "../core/undoing.ts";
import { FAILURE, HALT, STOP } from "../core/fold-record.ts";
import { endsWithout } from "./look-ahead.ts";
import type { LegacyReplay } from "./replay.ts";
import { stepsBehind } from "../step-failed.ts";
import { instantly } from "../core/step.ts";
import type { LegacyStep } from "./step.ts";
import { unreadWaits } from "./unread-signals.ts";
import { isStopError, STRICT_ADVICE } from "./unwinding.ts";

/** Undoes the losers of races. */
export async function succeed(
  undoing: Undoing,
  kind: "returned" | "continued",
  value: unknown,
): Promise<FunctionEnd> {
  const { replay } = undoing;
  const { history, undoable } = replay;
  const open = new Set(replay.open.values());
  replay.close();
  const signals = replay.listeners.size > 0 ? await unreadWaits(replay, open) : undefined;
  const losers: LegacyStep[] = [];
  for (const step of undoable)
    if (step.loss && (await isAbandoned(replay, step))) losers.push(step);
  if (losers.length > 0) await compensate(undoing, losers);
  const isUnsettled = losers.length > 0 || undoable.some(({ name }) => history.isInDoubt(name));
  const kept = undoable.find((step) => step.isInPlainRace && step.isBypassed);
  const warning =
    kept && history.steps.get(kept.name)?.state === "succeeded" && (await endsWithout(replay, kept))
      ? `Step ${kept.name} has lost a Promise.race, and its effect stays. Use ctx.race, which undoes its losers.`
      : kind === "continued"
        ? signals?.warning
        : undefined;
  return { kind, isUnsettled: isUnsettled || undefined, ...signals, warning, value };
}

async function isAbandoned(replay: LegacyReplay, step: LegacyStep): Promise<boolean> {
  const isOnlyRaced = step.cancellation !== undefined && step.promise.observerCount <= 1;
  return step.loss === "lost" || isOnlyRaced || endsWithout(replay, step);
}

export interface Failure {
  /** Absent: the function was stopped, and has returned. */
  readonly thrown?: { readonly error: unknown } | undefined;
  /** The step after which the function ended. */
  readonly last: LegacyStep | undefined;
  /** It knew of a stop by then. */
  readonly wasStopped: boolean;
  readonly isStrict: boolean;
}

/** Undoes all steps. */
export async function fail(undoing: Undoing, failure: Failure): Promise<FunctionEnd> {
  const { replay } = undoing;
  const { steps } = replay.history;
  const { thrown, last, wasStopped } = failure;
  const { leftover } = replay.failures;
  const stop = steps.get(STOP);
  const isStopped = stop !== undefined && (thrown === undefined || isStopError(thrown.error));
  const error = isStopped && !leftover ? undefined : failureOf(leftover ?? thrown?.error);
  const causes = stepsBehind(thrown?.error);
  const target = causes[0] ?? (last && steps.get(last.name)?.state === "failed" ? last.name : "");
  const open = new Set(replay.open.values());
  replay.close();
  const isAsked = replay.listeners.size > 0 && !steps.has(FAILURE);
  const unread = isAsked ? (await unreadWaits(replay, open)).unread : [];
  const summary = {
    causes: [...causes, ...cutOffSteps(replay, [target, ...causes])],
    error: error ? { code: error.code, message: error.message } : null,
    ...(unread.length > 0 && { unread }),
  };
  await replay
    .begin({ name: FAILURE, kind: "failure", target, work: instantly(() => summary) })
    // Under a small limit for results, the record comes back as failed.
    .catch(() => undefined);
  const problem = await compensate(undoing, replay.undoable);
  if (problem !== undefined) {
    const message = `${messageOf(problem)} The run ended because: ${(error ?? stop?.error)?.message}`;
    const options = { code: "compensation_failed", cause: problem };
    return {
      kind: "failed",
      error: { ...failureOf(new Fatal(message, options)), code: options.code },
    };
  }
  if (error !== undefined) return { kind: "failed", error };
  const hasSwallowed = steps.has(HALT) || (wasStopped && thrown === undefined);
  const advice = failure.isStrict ? "" : ` ${STRICT_ADVICE}`;
  return {
    kind: "stopped",
    warning: hasSwallowed ? `The function swallowed the stop.${advice}` : undefined,
  };
}
