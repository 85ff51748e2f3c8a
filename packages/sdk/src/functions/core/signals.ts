/** Which signals a function has read. A delivered signal is read if the code has awaited it, and its wait was not cancelled. */
import type { History } from "./history.ts";
import { isAction, type Step } from "./step.ts";

const RIGHT_FORMS =
  'To race, use ctx.race("name", { key: () => ctx.waitFor(…) }). To wait beside other steps, await the wait after them.';

export class Signals {
  readonly #history: History;
  readonly #unread = new Set<Step>();
  /** The latest turn in which the code has awaited each open wait. */
  readonly #awaitedTurns = new WeakMap<Step, number>();
  /** Waits that the function went past, and to whose signals it has not reacted, by name. As in `Promise.race`, or in `Promise.all`. */
  readonly #doubtful = new Map<string, Step>();
  /** Cancelled waits that have not ended, with the races that they have lost. */
  readonly #losing = new Map<Step, Step>();
  /** By name, the warning for the next wait after a signal that a loser has read. */
  readonly #spent = new Map<string, string>();
  #latest: Step | undefined;
  #movedTurn = 0;

  constructor(history: History) {
    this.#history = history;
  }

  /** The waits whose signals, also those that are still to come, go back to the buffer. */
  get unread(): string[] {
    return [...this.#unread].map(({ name }) => name);
  }

  /** A signal can reach a loser before its cancellation does. No later wait may start until it is back in the buffer. */
  get isReturning(): boolean {
    return this.#losing.size > 0;
  }

  /** @param name of a wait; absent: of any @returns why going on could lose a signal */
  doubt(name?: string): string | undefined {
    const [step] = name === undefined ? this.#doubtful.values() : [this.#doubtful.get(name)];
    return (
      step &&
      `The function went on while ${step.name} was open, and did not react when its signal came, so that may be lost. ${RIGHT_FORMS}`
    );
  }

  /** The code has created a step, or has ended. */
  moved(turn: number, step?: Step): void {
    this.#movedTurn = turn;
    if (this.#latest !== undefined) this.#doubtful.delete(this.#latest.spec.name);
    if (step?.spec.kind !== "signal") return;
    this.#unread.add(step);
    const warning = this.#spent.get(step.spec.name);
    if (this.#spent.delete(step.spec.name)) step.attached = { ...step.attached, warning };
  }

  /** The code has seen these signals and may have kept them, so they cannot go back. @param steps of a function that has lost a race */
  readByLoser(steps: readonly Step[], race: string): void {
    // Whoever acts on a signal, or waits for the next one, has used it.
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

  awaited(step: Step, turn: number): void {
    if (step.spec.kind !== "signal") return;
    this.#awaitedTurns.set(step, turn);
    if (step.state !== "settled" || step.cancellation !== undefined) return;
    this.#unread.delete(step);
    if (this.#doubtful.get(step.spec.name) === step) this.#doubtful.delete(step.spec.name);
  }

  /** @param step absent: a stop */
  delivered(step: Step | undefined): void {
    this.#latest = undefined;
    if (step === undefined) return;
    const race = this.#losing.get(step);
    const awaitedTurn = this.#awaitedTurns.get(step);
    if (race !== undefined) return this.#giveBack(step, race);
    if (awaitedTurn === undefined || step.cancellation !== undefined) return;
    this.#unread.delete(step);
    if (awaitedTurn >= this.#movedTurn || this.#history.steps.get(step.name)?.state !== "succeeded")
      return;
    this.#latest = step;
    this.#doubtful.set(step.spec.name, step);
  }

  lost(step: Step, race: Step): void {
    if (step.spec.kind !== "signal" && step.spec.kind !== "approval") return;
    if (step.state === "settled") this.#giveBack(step, race);
    else this.#losing.set(step, race);
  }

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
    // A later request may be about something else, so a decision cannot pass to it.
    const warning = `${step.name} was approved just after it had lost the race ${race.name}.`;
    race.attached = { ...race.attached, ...(kind === "signal" ? { returned } : { warning }) };
  }
}
