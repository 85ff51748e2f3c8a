/** The buffer of a function's signals. Each keeps its place in the order of arrival, also when it comes back unread. */
import { readJson } from "../../../base/json/exact-json.ts";
import { buffer, bufferOf, handed } from "../../graphs/domain/wait.ts";
import type { ReceivedSignal } from "./checked-record.ts";
import type { FunctionDraft } from "./function-draft.ts";
import type { RecordedStep } from "./history.ts";
import type { RunState } from "../../runs/domain/run-state.ts";

export function nextArrival({ own, state, facts }: FunctionDraft): number {
  return (own.lastArrival = arrivalAt(state, facts.nowMs));
}

/** Of the next signal or message. */
export function arrivalAt({ function: own, mailbox }: Partial<RunState>, nowMs: number): number {
  return Math.max(nowMs, (own?.lastArrival ?? 0) + 1, (mailbox?.lastArrival ?? 0) + 1);
}

/** Of the buffered signals of a name. Servers of schema 0121 buffer and take signals without them. */
export function arrivalsOf({ own, state }: FunctionDraft, name: string): number[] {
  const known = Object.hasOwn(own.arrivals ?? {}, name) ? (own.arrivals?.[name] ?? []) : [];
  const payloads = bufferOf(state, name);
  return known.length === payloads.length ? known : payloads.map(() => 0);
}

function setArrivals({ own }: FunctionDraft, name: string, arrivals: number[]): void {
  own.arrivals = { ...own.arrivals, [name]: arrivals };
  if (arrivals.length === 0) delete own.arrivals[name];
}

/** @throws RefusedChange */
export function keepSignal(run: FunctionDraft, name: string, payload: unknown): void {
  setArrivals(run, name, [...arrivalsOf(run, name), nextArrival(run)]);
  buffer(run, name, payload);
}

/** Ends a wait with the first buffered signal of its name. */
export function handSignal(run: FunctionDraft, step: number, name: string): void {
  const [arrival, ...rest] = arrivalsOf(run, name);
  const signal = handed(run, name);
  if (signal === undefined) return;
  setArrivals(run, name, rest);
  run.settle(step, { state: "succeeded", output: JSON.stringify(signal.payload), arrival });
}

/** It was accepted once, so the limits of the buffer do not apply. */
export function giveBack(run: FunctionDraft, { name, payload, arrival = 0 }: ReceivedSignal): void {
  const { state } = run;
  if (state.mailbox?.forwarded?.includes(arrival) === true) return;
  run.hasReturnedSignals = true;
  const arrivals = arrivalsOf(run, name);
  if (arrival > 0 && arrivals.includes(arrival)) return;
  const index = arrivals.filter((other) => other > 0 && other < arrival).length;
  state.signals = { ...state.signals, [name]: bufferOf(state, name).toSpliced(index, 0, payload) };
  setArrivals(run, name, arrivals.toSpliced(index, 0, arrival));
}

/** Gives back what these steps have received. @param steps in the order of their ends */
export function returnSignals(run: FunctionDraft, steps: readonly RecordedStep[]): void {
  for (const { kind, target: name = "", output, arrival } of steps.toReversed())
    if (kind === "signal" && output !== undefined)
      giveBack(run, { name, payload: readJson(output), arrival });
}

/**
 * For a repair: afterwards each signal is either with a wait that is kept, or in the buffer.
 *
 * @param steps all, in the order of their ends @param rerun waits for another signal
 */
export function restoreSignals(
  run: FunctionDraft,
  steps: readonly RecordedStep[],
  discarded: ReadonlySet<RecordedStep>,
  rerun: RecordedStep | undefined,
): void {
  const losers = unnumberedLosers(run, steps);
  const held = new Set<number>();
  for (const { arrival, kind, returned = [] } of steps.filter((one) => !discarded.has(one))) {
    for (const one of returned) held.delete(one);
    if (arrival && kind === "signal") held.add(arrival);
  }
  returnSignals(
    run,
    [...discarded].filter((step) => step !== rerun && !losers.has(step)),
  );
  dropSignals(run, held);
  [run.held, run.hasReturnedSignals] = [[...held], true];
}

/** Whether a wait was left behind with a message that has since gone to a later run. After a repair the function could read it. */
export function hasForwardedMessage(
  { state, facts }: FunctionDraft,
  { arrival = 0, number }: RecordedStep,
): boolean {
  if (state.mailbox?.forwarded?.includes(arrival) !== true) return false;
  return !facts.steps
    .values()
    .some(
      (one) => one.after === number || (one.number > number && one.returned?.includes(arrival)),
    );
}

/** Takes the signals with these arrivals out of the buffer. */
export function dropSignals(run: FunctionDraft, dropped: ReadonlySet<number | undefined>): void {
  for (const name of Object.keys(run.state.signals)) {
    const arrivals = arrivalsOf(run, name);
    const payloads = bufferOf(run.state, name).filter((_, index) => !dropped.has(arrivals[index]));
    if (payloads.length === arrivals.length) continue;
    run.state.signals = { ...run.state.signals, [name]: payloads };
    setArrivals(
      run,
      name,
      arrivals.filter((one) => !dropped.has(one)),
    );
  }
}

/**
 * The waits whose signals a race has already given back, where arrivals cannot tell. The record of a race follows the last of its
 * branches, which all began together, and of which the first has won.
 */
function unnumberedLosers(run: FunctionDraft, steps: readonly RecordedStep[]): Set<RecordedStep> {
  const received = steps.filter(({ kind, state }) => kind === "signal" && state === "succeeded");
  if (received.every(({ arrival, target = "" }) => arrival && arrivalsOf(run, target)[0] !== 0))
    return new Set();
  const decidedAt = new Set(steps.flatMap(({ kind, after }) => (kind === "race" ? after : [])));
  const losers = [...Map.groupBy(steps, ({ after }) => after).values()].flatMap((branches) =>
    branches.slice(1, branches.findLastIndex(({ number }) => decidedAt.has(number)) + 1),
  );
  return new Set(losers);
}
