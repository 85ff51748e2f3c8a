/** Judges generated workflows by their effects. Like a payment provider, it carries out each key once. */
import assert from "node:assert/strict";

import type {
  StepDefinition,
  WorkflowDefinition,
} from "../../src/workflows/definitions/domain/definition.ts";
import type { UnresolvedStep } from "../../src/workflows/runs/domain/unresolved.ts";
import type { DeciderWorld } from "./decider-world.ts";

interface Order {
  readonly id: string;
  /** Its run undoes it unless the root run succeeds. */
  readonly mustUndo?: boolean;
}

/** The same workflow without `finally`, in which every second job, and nothing else, has a compensation. */
export function withBank(workflow: WorkflowDefinition, isRoot = true): WorkflowDefinition {
  const map = <Value>(
    record: Readonly<Record<string, Value>>,
    change: (value: Value, name: string) => Value,
  ) => Object.fromEntries(Object.entries(record).map(([name, one]) => [name, change(one, name)]));
  const change = ({ compensate: _own, ...step }: StepDefinition, name: string): StepDefinition => {
    const { task, steps, cases, definition } = step;
    if (task !== undefined && Number(name.slice(1)) % 2 === 1) {
      const { id } = step.input as Order;
      return {
        ...step,
        input: { ...(step.input as Order), mustUndo: isRoot },
        compensate: { task, input: { id: `undo ${id}` } },
      };
    }
    return {
      ...step,
      ...(steps && { steps: map(steps, change) }),
      ...(cases && { cases: map(cases, (inner) => map(inner, change)) }),
      ...(definition && { definition: withBank(definition, false) }),
    };
  };
  return { ...workflow, steps: map(workflow.steps, change), finally: {} };
}

export class Bank {
  readonly #ids = new Map<string, string>();
  readonly #standing: Order[] = [];

  /** @param toss decides whether a job without a result is in doubt, and then whether it had its effect */
  constructor(world: DeciderWorld, toss: () => boolean) {
    world.onEnd = ({ input, key }, state) => {
      const isInDoubt = state !== "succeeded" && toss();
      if (state === "succeeded" || (isInDoubt && toss()))
        this.#book(JSON.parse(input) as Order, key);
      return isInDoubt;
    };
  }

  effects(): readonly string[] {
    return this.#standing.map(({ id }) => id).sort();
  }

  assertNamed(unresolved: readonly UnresolvedStep[]): void {
    // An item that was not undone is named as a whole, without a key.
    if (unresolved.some(({ reason, idempotencyKey }) => reason !== "in_doubt" && !idempotencyKey))
      return;
    const named = unresolved.map(({ idempotencyKey = "" }) => this.#ids.get(idempotencyKey));
    assert.deepEqual(
      this.#standing.filter(({ id, mustUndo }) => mustUndo && !named.includes(id)),
      [],
    );
  }

  #book(order: Order, key: string): void {
    if (this.#ids.has(key))
      return assert.equal(this.#ids.get(key), order.id, "two effects share a key");
    this.#ids.set(key, order.id);
    if (!order.id.startsWith("undo ")) return void this.#standing.push(order);
    const index = this.#standing.findIndex(({ id }) => `undo ${id}` === order.id);
    assert(index >= 0, `${order.id} has nothing to undo`);
    this.#standing.splice(index, 1);
  }
}
