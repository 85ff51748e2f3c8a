/** Tells a plan whether a child run still belongs to its step. A step that has got a new idempotency key since starts a new child instead. */
import type { StoredChild } from "../../repair-rules/domain/survey.ts";
import type { StepAddress } from "../../runs/domain/run-state.ts";
import type { GraphRun } from "./graph-run.ts";
import { keyOf, nameOf } from "./keys.ts";

/** Whether a child belongs to this step address, or to one of its items. */
export function isChildAt(
  run: GraphRun,
  { parent_step: packed, place_id: placeId, key }: StoredChild,
  { step, path }: StepAddress,
): boolean {
  // A child of schema 0075 or earlier has no address, and belongs to the execution that has started it.
  if (placeId === null) return packed === (run.state.children?.[step]?.step ?? run.packed(step));
  // `placeId` begins with the address as users see it, such as `charge[2][0]`.
  const prefix = nameOf(run, { step, path });
  const [, branch] = /^\[(\d+)\]/.exec(placeId.slice(prefix.length)) ?? [];
  return (
    keyOf(run, { step, path: branch === undefined ? path : [...path, Number(branch)] }) === key
  );
}
