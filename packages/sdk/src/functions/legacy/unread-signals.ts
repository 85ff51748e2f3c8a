/** Finds signals that a wait has received and the function has not read, so that they go back to the run's buffer. */
import type { ReturnedSignal } from "../../gen/baton/v1/function.ts";
import { endsWithout, lookAhead } from "./look-ahead.ts";
import type { LegacyReplay } from "./replay.ts";
import { isAction } from "../core/step.ts";
import type { LegacyStep } from "./step.ts";

const ADVICE = 'Race for it with ctx.race("name", { key: () => ctx.waitFor(…) }).';

export function signalOf(
  { history }: LegacyReplay,
  { name, isReturned }: LegacyStep,
): ReturnedSignal[] {
  const { target = "", output: payload, arrival } = history.steps.get(name) ?? {};
  return payload === undefined || isReturned ? [] : [{ name: target, payload, arrival }];
}

/** Gives a new wait the signal of the one before it, which has ended, if the function has come here without that signal. */
export async function passOnSignal(
  replay: LegacyReplay,
  step: LegacyStep,
  previous: LegacyStep,
): Promise<void> {
  const returned = signalOf(replay, previous);
  if (returned.length === 0) return;
  if (previous.cancellation !== undefined) return void (step.attached = { returned });
  if (!previous.isBypassed || previous.promise.observerCount === 0) return;
  const { fork } = await lookAhead(replay, { hidden: previous.name });
  const warning = `The function had left a wait for ${step.spec.name} behind, so the next wait got its signal too. ${ADVICE}`;
  if (fork.cursor.hasReached(step.name) && fork.cursor.firstMissed === undefined)
    step.attached = { returned, warning };
}

export interface UnreadWaits {
  /** The waits whose signals, also those that are still to come, go back to the buffer. */
  readonly unread: readonly string[];
  /** The signals of other waits may be unread too, and the server reports the messages among them. */
  readonly isUnsure?: true | undefined;
  readonly warning?: string | undefined;
}

/** For a function that has ended. */
export async function unreadWaits(
  replay: LegacyReplay,
  open: ReadonlySet<LegacyStep>,
): Promise<UnreadWaits> {
  const { steps } = replay.history;
  const unread: string[] = [];
  let warning: string | undefined;
  for (const latest of replay.listeners.values()) {
    const step = latest.previous ?? latest;
    const { number = 0, output } = steps.get(step.name) ?? {};
    if (step.isReturned) continue;
    if (open.has(step) || step.cancellation !== undefined || step.promise.observerCount === 0) {
      unread.push(step.name);
    } else if (output !== undefined && step.isBypassed && (await endsWithout(replay, step))) {
      // The code of a later step can have read the payload from a variable.
      const mayBeRead =
        step.loss === undefined &&
        !step.isInPlainRace &&
        [...steps.values()].some(({ kind, after }) => isAction(kind) && after > number);
      if (!mayBeRead) unread.push(step.name);
      else
        warning = `The function received ${step.spec.name} in the background, and continued as new without a visible reaction. The signal counts as read. ${ADVICE}`;
    }
  }
  return { unread, warning, isUnsure: warning !== undefined || mayMiss(replay) || undefined };
}

function mayMiss({ history, listeners, superseded, cursor, after: last }: LegacyReplay): boolean {
  if (superseded.some(({ promise }) => promise.observerCount === 0)) return true;
  if ([...listeners.values()].some(({ attached }) => attached?.returned)) return true;
  // A deployment has removed the wait.
  if (cursor.unused.some(({ kind }) => kind === "signal")) return true;
  // The wait was part of a `Promise.all` that has not succeeded.
  const steps = [...history.steps.values()];
  const reactedTo = new Set([last, ...steps.map(({ after }) => after)]);
  const cutOff = new Set(steps.flatMap(({ state, after }) => (state === "succeeded" ? [] : after)));
  const winners = new Set(steps.flatMap(({ kind, arrival }) => (kind === "race" ? arrival : [])));
  return steps.some(
    ({ kind, output, number, after, arrival }) =>
      kind === "signal" &&
      output !== undefined &&
      !reactedTo.has(number) &&
      !winners.has(arrival) &&
      cutOff.has(after),
  );
}
