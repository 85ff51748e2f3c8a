/** Asks what a function would do, by replaying a fork of it with results that are made up or left out. No step runs. */
import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import v8 from "node:v8";

import type { LegacyReplay } from "./replay.ts";
import type { LegacyStep } from "./step.ts";
import { STRAY_MS } from "../check-function.ts";
import { messageOf } from "../../worker/job-error.ts";
import { within } from "../waiter.ts";

/** Steps in sequence whose results are made up. */
const ROUNDS_MAX = 100;
/** Ends a loop over a made-up value, which would block the worker. */
const READS_MAX = 10_000;

export interface Question {
  /** A step that never ends. */
  readonly hidden?: string;
  /** The open steps that end with `result` when no record is left to deliver. */
  readonly assumed?: (fork: LegacyReplay) => readonly LegacyStep[];
  readonly result?: unknown;
}

export interface Outlook {
  readonly fork: LegacyReplay;
  readonly assumed: readonly LegacyStep[];
}

export async function lookAhead(replay: LegacyReplay, question: Question): Promise<Outlook> {
  const fork = replay.fork(question.hidden);
  const assumed: LegacyStep[] = [];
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
        else if (!awaitsOther(fork) || !(await within(STRAY_MS, (done) => (wake = done)))) return;
      }
    },
  );
  return { fork, assumed };
}

/** What the function does if all its further steps succeed. */
export function lookToEnd(replay: LegacyReplay): Promise<Outlook> {
  return lookAhead(replay, { assumed: ({ open }) => [...open.values()], result: anything() });
}

/** Whether the function would have ended in the same way if this step had never ended. */
export async function endsWithout(
  replay: LegacyReplay,
  { name, isBypassed }: LegacyStep,
): Promise<boolean> {
  const { fork } = await lookAhead(replay, { hidden: name });
  return (
    isDeepStrictEqual(fork.ending, replay.ending) &&
    !(isBypassed && fork.cursor.firstMissed !== undefined)
  );
}

/** Whether a function awaits something that is no step, and nothing else. */
export function awaitsOther({ ending, open }: LegacyReplay): boolean {
  for (const { promise } of open.values()) if (promise.observerCount > 0) return false;
  return ending === undefined;
}

const inFork = new AsyncLocalStorage<true>();
const ignore = (): void => undefined;

/** Code that gets made-up results can throw anywhere, which must not end the application. */
async function ignoringRejections(start: () => void, drive: () => Promise<void>): Promise<void> {
  const stop = "bun" in process.versions ? warnOfRejections() : handleRejections();
  inFork.run(true, start);
  await drive().finally(stop);
}

/** Gives each promise of a fork a handler. */
function handleRejections(): () => void {
  let isHandling = false;
  const stop = v8.promiseHooks.onInit((promise) => {
    if (isHandling || inFork.getStore() !== true) return;
    isHandling = true;
    void Promise.prototype.then.call(promise, undefined, ignore);
    isHandling = false;
  });
  return () => void Reflect.apply(stop, undefined, []);
}

/** Bun has no promise hooks, so the rejections of a fork cannot be told from those of the application. */
function warnOfRejections(): () => void {
  const warn = (reason: unknown): void =>
    process.emitWarning(
      `unhandled rejection during the replay of a function: ${messageOf(reason)}`,
    );
  process.on("unhandledRejection", warn);
  return () => void process.off("unhandledRejection", warn);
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
