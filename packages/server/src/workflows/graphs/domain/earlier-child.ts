/** Tells a plan whether a finished child run still belongs to its step. A step that has got a new idempotency key since starts a new child instead. */
import { unpackStep } from "../../definitions/domain/program.ts";
import type { StepAddress } from "../../runs/domain/run-state.ts";
import type { GraphRun } from "./graph-run.ts";
import { keyOf } from "./keys.ts";

interface StoredChild {
  readonly parent_step: number;
  /** The `placeId` and `key` of the child's state. Children of early releases have none, and no step finds them again. */
  readonly place_id: string | null;
  readonly key: string | null;
}

/** @returns the step address that would repeat this child, or undefined if none would */
export function addressOfChild(
  run: GraphRun,
  { parent_step: packed, place_id: placeId, key }: StoredChild,
): StepAddress | undefined {
  const stored = unpackStep(packed).step;
  // A restart with the latest version may have given the run a program with fewer steps.
  if (placeId === null || stored >= run.program.steps.length) return undefined;
  // An item that its owner has undone belongs to the compensation of its `each`, but the `each` finds it again.
  const step = run.stepAt(stored).compensates ?? stored;
  // `placeId` begins with the address as users see it, such as `charge[2][0]`.
  const indexes = placeId.slice(run.stepAt(step).name.length).matchAll(/\[(\d+)\]/g);
  const address = { step, path: [...indexes].map(([, index]) => Number(index)) };
  return keyOf(run, address) === key ? address : undefined;
}
