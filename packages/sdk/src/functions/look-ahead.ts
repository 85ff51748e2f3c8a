/** Asks what a function would do, by replaying a fork of it with results that are made up or left out. No step runs. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

import type { Replay } from "./replay.ts";
import type { Step } from "./step.ts";
import { ignoringRejections } from "./unhandled-failures.ts";

/** Steps in sequence whose results are made up. */
const ROUNDS_MAX = 100;
/** How long the code may await something that is no step, such as an import. */
export const STRAY_MS = 5_000;
/** Ends a loop over a made-up value, which would block the worker. */
const READS_MAX = 10_000;

export interface Question {
  /** A step that never ends. */
  readonly hidden?: string;
  /** The open steps that end with `result` when no record is left to deliver. */
  readonly assumed?: (fork: Replay) => readonly Step[];
  readonly result?: unknown;
}

export interface Outlook {
  readonly fork: Replay;
  readonly assumed: readonly Step[];
}

export async function lookAhead(replay: Replay, question: Question): Promise<Outlook> {
  const fork = replay.fork(question.hidden);
  const assumed: Step[] = [];
  let wake = (): void => undefined;
  fork.onChange = () => wake();
  await ignoringRejections(
    () => fork.start(),
    async () => {
      for (let round = 0; fork.mismatch === undefined;) {
        await nextTurn();
        if (fork.deliverNext()) continue;
        const steps = round < ROUNDS_MAX ? (question.assumed?.(fork) ?? []) : [];
        for (const step of steps) {
          assumed.push(step);
          fork.assume(step, question.result);
        }
        if (steps.length > 0) round += 1;
        else if (fork.deliverNext(true)) continue;
        else if (!isAdrift(fork) || !(await within(STRAY_MS, (done) => (wake = done)))) return;
      }
    },
  );
  return { fork, assumed };
}

/** What the function does if all its further steps succeed. */
export function lookToEnd(replay: Replay): Promise<Outlook> {
  return lookAhead(replay, { assumed: ({ open }) => [...open.values()], result: anything() });
}

/** Whether the function would have ended in the same way if this step had never ended. */
export async function endsWithout(replay: Replay, { name, isBypassed }: Step): Promise<boolean> {
  const { fork } = await lookAhead(replay, { hidden: name });
  return isDeepStrictEqual(fork.ending, replay.ending) && !(isBypassed && fork.trail.isBehind());
}

/** Whether a function awaits something that is no step, and nothing else. */
export function isAdrift({ ending, open }: Replay): boolean {
  for (const { promise } of open.values()) if (promise.observerCount > 0) return false;
  return ending === undefined;
}

/** @returns whether `done` was called in time */
export function within(ms: number, start: (done: () => void) => void): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(false), ms);
    start(() => {
      clearTimeout(timer);
      resolve(true);
    });
  });
}

/** A result that most code accepts: it is truthy, has every property and method, and no items. */
export function anything(): unknown {
  let readCount = 0;
  const value: unknown = new Proxy(() => undefined, {
    apply: () => value,
    get(_target, key) {
      if ((readCount += 1) > READS_MAX) throw new Error("a made-up result was read too often");
      if (key === Symbol.iterator) return () => [].values();
      if (key === Symbol.toPrimitive || key === "toJSON") return () => 1;
      return key === "then" || typeof key === "symbol" ? undefined : value;
    },
  });
  return value;
}
