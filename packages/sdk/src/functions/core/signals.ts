/**
 * Tracks which signals a function has read, so that none is lost. The server gives a signal to one wait only, even if the code has given up
 * on that wait. A delivered signal counts as read if the code has awaited the wait, and the wait was not cancelled.
 *
 * - A signal that reaches the loser of a `ctx.race` goes back to the server's buffer, with the record of the race.
 * - The signals of waits that the code never awaited are reported as unread when the function ends.
 * - If the code awaits a wait, goes on without it, and does not react to its signal, the signal may be lost. A further wait of that name
 *   could then wait for ever, so the lifecycle fails or pauses the run.
 */
import type { History } from "./history.ts";
import { isAction, type Step } from "./step.ts";

const RIGHT_FORMS =
  'To race, use ctx.race("name", { key: () => ctx.waitFor(…) }). To wait beside other steps, await the wait after them.';

export class Signals {
  readonly #history: History;
  readonly #unread = new Set<Step>();
  /** The latest replay tick in which the code has awaited each wait. */
  readonly #awaitedTicks = new WeakMap<Step, number>();
  /**
   * By name, the waits that the function went past, and to whose signals it has not reacted. Such a wait may have lost a `Promise.race`,
   * and its signal is lost. It may also be in a `Promise.all`, which is harmless, but the two look the same from here.
   */
  readonly #doubtful = new Map<string, Step>();
  /** Cancelled waits that have not ended, with the races that they have lost. */
  readonly #losing = new Map<Step, Step>();
  /** By name, the warning for the next wait after a signal that a loser has read. */
  readonly #spent = new Map<string, string>();
  /** The wait that the latest delivery has made doubtful. If the code reacts before the next delivery, it has read the signal after all. */
  #latest: Step | undefined;
  /** The latest replay tick in which the code has created a step or has ended. */
  #movedTick = 0;

  constructor(history: History) {
    this.#history = history;
  }

  /** The waits whose signals, also those that are still to come, go back to the buffer. */
  get unread(): string[] {
    return [...this.#unread].map(({ name }) => name);
  }

  /**
   * Whether a wait that has lost a race is still open. A signal can reach it before its cancellation does. No step may start until that
   * signal is back in the buffer, or a later wait could receive the next signal first.
   */
  get isReturning(): boolean {
    return this.#losing.size > 0;
  }

  /** Why going on could lose a signal, or undefined. @param name the name of a new wait. Without it, all waits are checked. */
  doubt(name?: string): string | undefined {
    const [step] = name === undefined ? this.#doubtful.values() : [this.#doubtful.get(name)];
    return (
      step &&
      `The function went on while ${step.name} was open, and did not react when its signal came, so that may be lost. ${RIGHT_FORMS}`
    );
  }

  /** The code has created a step, or has ended. */
  moved(tick: number, step?: Step): void {
    this.#movedTick = tick;
    if (this.#latest !== undefined) this.#doubtful.delete(this.#latest.spec.name);
    if (step?.spec.kind !== "signal") return;
    this.#unread.add(step);
    const warning = this.#spent.get(step.spec.name);
    if (this.#spent.delete(step.spec.name)) step.attached = { ...step.attached, warning };
  }

  /**
   * Prepares a warning about the signals that a branch had read before it lost a race. The code has seen them and may have kept them, so
   * they cannot go back to the buffer.
   *
   * @param steps all steps of the losing branch
   */
  readByLoser(steps: readonly Step[], race: string): void {
    // A branch that has acted after a signal, or has waited for the next one, has used that signal. It needs no warning.
    const later = new Set<string>();
    for (const { name, spec, state } of steps.toReversed()) {
      if (isAction(spec.kind)) return;
      const isRead = state === "settled" && this.#history.steps.get(name)?.state === "succeeded";
      if (spec.kind === "signal" && isRead && !later.has(spec.name))
        this.#spent.set(
          spec.name,
          `${name} was read by a function that then lost the race ${race}, so later waits do not get it. To use it again, create its wait before the race, and pass keep.`,
        );
      later.add(spec.name);
    }
  }

  /** The code awaits a step. If that is a wait whose signal was already delivered, the code reads the signal now. */
  awaited(step: Step, tick: number): void {
    if (step.spec.kind !== "signal") return;
    this.#awaitedTicks.set(step, tick);
    if (step.state !== "settled" || step.cancellation !== undefined) return;
    this.#unread.delete(step);
    if (this.#doubtful.get(step.spec.name) === step) this.#doubtful.delete(step.spec.name);
  }

  /** A record was delivered. @param step undefined if the record is a stop */
  delivered(step: Step | undefined): void {
    this.#latest = undefined;
    if (step === undefined) return;
    const race = this.#losing.get(step);
    const awaitedTick = this.#awaitedTicks.get(step);
    if (race !== undefined) return this.#giveBack(step, race);
    if (awaitedTick === undefined || step.cancellation !== undefined) return;
    this.#unread.delete(step);
    // The signal is doubtful only if the code has gone on in a later tick than the one in which it awaited this wait. Code that has not
    // gone on is still waiting here. Suppose that a `Promise.all` has a wait and a slow step, and that the signal comes first. Without this
    // test, the signal would count as lost, and the next wait of that name would fail or pause the run.
    if (awaitedTick >= this.#movedTick || this.#history.steps.get(step.name)?.state !== "succeeded")
      return;
    this.#latest = step;
    this.#doubtful.set(step.spec.name, step);
  }

  /** A step has lost a race. If it is an open wait, its final record will show whether it has received something. */
  lost(step: Step, race: Step): void {
    if (step.spec.kind !== "signal" && step.spec.kind !== "approval") return;
    if (step.state === "settled") this.#giveBack(step, race);
    else this.#losing.set(step, race);
  }

  /** Attaches what a losing wait has received to the record of its race, so that the server buffers the signal in the same commit. */
  #giveBack(step: Step, race: Step): void {
    this.#losing.delete(step);
    this.#unread.delete(step);
    if (this.#doubtful.get(step.spec.name) === step) this.#doubtful.delete(step.spec.name);
    const {
      kind,
      target: name = "",
      output: payload,
      arrival,
    } = this.#history.steps.get(step.name) ?? {};
    if (payload === undefined) return;
    const returned = [...(race.attached?.returned ?? []), { name, payload, arrival }];
    // An approval does not go back: a later request may be about something else, and must not inherit the decision.
    const warning = `${step.name} was approved just after it had lost the race ${race.name}.`;
    race.attached = { ...race.attached, ...(kind === "signal" ? { returned } : { warning }) };
  }
}
