/**
 * The buffer of the signals that no wait of a function has received. `RunState.signals` has their payloads by name, and
 * `FunctionState.arrivals` their arrivals in the same order.
 *
 * A signal can come back to the buffer: from the loser of a race, from a wait that a repair discards, or at `continueAsNew`. Its arrival
 * identifies it, so it gets its old position again, and is never buffered twice.
 *
 * Messages pass through the buffer too, but only during a decision: read-messages.ts adds one from the mailbox with `giveBack` for each new
 * wait, and afterwards moves those that no wait has taken back to the mailbox.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import { buffer, bufferOf, handed } from "../../graphs/domain/wait.ts";
import type { ReceivedSignal } from "./checked-record.ts";
import type { FunctionDraft } from "./function-draft.ts";
import type { RecordedStep } from "./history.ts";
import type { RunState } from "../../runs/domain/run-state.ts";

export function nextArrival({ own, state, facts }: FunctionDraft): number {
  return (own.lastArrival = arrivalAt(state, facts.nowMs));
}

/** The arrival of the next signal or message: the time, raised where needed so that it is above all earlier arrivals of the run. */
export function arrivalAt({ function: own, mailbox }: Partial<RunState>, nowMs: number): number {
  return Math.max(nowMs, (own?.lastArrival ?? 0) + 1, (mailbox?.lastArrival ?? 0) + 1);
}

/**
 * The arrivals of the buffered signals of a name. Servers of schema 0121 change the buffer without updating the arrivals. If the two lists
 * differ in length, the arrivals are therefore unknown, and all are 0.
 */
export function arrivalsOf({ own, state }: FunctionDraft, name: string): number[] {
  const known = Object.hasOwn(own.arrivals ?? {}, name) ? (own.arrivals?.[name] ?? []) : [];
  const payloads = bufferOf(state, name);
  return known.length === payloads.length ? known : payloads.map(() => 0);
}

function setArrivals({ own }: FunctionDraft, name: string, arrivals: number[]): void {
  own.arrivals = { ...own.arrivals, [name]: arrivals };
  if (arrivals.length === 0) delete own.arrivals[name];
}

/** Buffers a new signal. @throws RefusedChange if the buffer is full */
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

/** Puts a signal back at its position in the buffer. It was accepted once, so the limits of the buffer do not apply. */
export function giveBack(run: FunctionDraft, { name, payload, arrival = 0 }: ReceivedSignal): void {
  const { state } = run;
  // The message has gone to a later run of the same key. Reading it here too would handle it twice.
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
 * Sorts out the signals in a repair. Afterwards each signal is either with a wait that is kept, or in the buffer, and never in both.
 *
 * @param steps all steps, in the order of their ends
 * @param rerun the step that an operator reruns. If it is a wait, it must get a new signal, so its old one does not go back.
 */
export function restoreSignals(
  run: FunctionDraft,
  steps: readonly RecordedStep[],
  discarded: ReadonlySet<RecordedStep>,
  rerun: RecordedStep | undefined,
): void {
  const losers = unnumberedLosers(run, steps);
  const keptArrivals = new Set<number>();
  for (const { arrival, kind, returned = [] } of steps.filter((one) => !discarded.has(one))) {
    // A race has returned these signals, so the earlier wait that received them no longer counts as their reader.
    for (const one of returned) keptArrivals.delete(one);
    if (arrival && kind === "signal") keptArrivals.add(arrival);
  }
  returnSignals(
    run,
    [...discarded].filter((step) => step !== rerun && !losers.has(step)),
  );
  // A signal that a discarded wait has just given back may also have reached a later wait that is kept. If it stayed in the buffer, the
  // function would handle it twice.
  dropSignals(run, keptArrivals);
  [run.held, run.hasReturnedSignals] = [[...keptArrivals], true];
}

/**
 * Whether a wait has received a message that the function never used, and that has since gone to a later run of the same key. If a repair
 * kept this wait, the function could read the message, and both runs would handle it. A message counts as used if a step has followed the
 * wait, or if a race has returned it.
 */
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
 * The waits whose signals a race has already given back, for histories with signals that have no arrivals. `giveBack` cannot recognise such
 * a signal, and would buffer it a second time.
 *
 * The losers are inferred from the order of the records. The branches of a race have the same `after`, the first to end has won, and the
 * record of the race follows the last of them.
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
