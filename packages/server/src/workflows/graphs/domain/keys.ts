/**
 * Idempotency keys. A key is derived from its place, and from how often that place and the blocks around it were undone or rerun.
 * So a run stores nothing for its keys until one of them changes.
 */
import { hash } from "node:crypto";

import type { Keys, StepAddress, Renewals, RunState } from "../../runs/domain/run-state.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";

/** Where a step is now. In a loop that has not begun, that is the first iteration. */
export function stepAddressOf(run: GraphRun, step: number, branch?: number): StepAddress {
  const path = loopsAround(run, step).map((loop) => (run.state.loops[loop]?.iteration ?? 1) - 1);
  return { step, path: branch === undefined ? path : [...path, branch] };
}

/** Such as `charge[2]`. */
export function nameOf(run: GraphRun, { step, path }: StepAddress): string {
  return run.stepAt(step).name + path.map((index) => `[${index}]`).join("");
}

export function keyOf(run: GraphRun, place: StepAddress): string {
  const { key = run.facts.id, keys } = run.state;
  return uuidOf(`${key} ${stepAddressId(run, place)} ${countAt(run, keys?.undone, place)}`);
}

export function compensationKey(stepKey: string): string {
  return uuidOf(`${stepKey} compensate`);
}

/** Identifies a place within its run until a rerun or restart. Unlike its key, it survives compensation. */
export function stepAddressId(run: GraphRun, place: StepAddress): string {
  const { keys, executionsBefore = 0 } = run.state;
  return `${nameOf(run, place)} ${keys?.epoch ?? executionsBefore} ${countAt(run, keys?.rerun, place)}`;
}

/** Notes that steps may run again from now on. */
export function trackKeys(state: RunState): Keys {
  return (state.keys ??= { epoch: state.executionsBefore ?? 0, rerun: {}, undone: {} });
}

/** Gives a place and all places in it new keys. With an empty path, that is every execution of the step. */
export function renew(run: RunDraft, cause: "rerun" | "undone", place: StepAddress): void {
  addToRanges(trackKeys(run.state)[cause], addressOf(place));
}

export interface KeySlot {
  readonly line: string;
  readonly index: number;
}

/** Stands for the key of a place until a restart. Neighbouring items and iterations share a line. */
export function keyAddress(run: GraphRun, place: StepAddress): KeySlot {
  const { rerun, undone } = run.state.keys ?? {};
  const { line, index } = addressOf(place);
  return { line: `${line}/${countAt(run, rerun, place)}/${countAt(run, undone, place)}`, index };
}

export function addToRanges(renewals: Renewals, { line, index }: KeySlot): void {
  const ranges = renewals[line] ?? [];
  const before = ranges.find(([, last]) => last === index - 1);
  const after = ranges.find(([first]) => first === index + 1);
  const others = ranges.filter((range) => range !== before && range !== after);
  renewals[line] = [...others, [before?.[0] ?? index, after?.[1] ?? index]];
}

function countAt(
  run: GraphRun,
  renewals: Renewals | undefined,
  { step, path }: StepAddress,
): number {
  if (renewals === undefined) return 0;
  let count = 0;
  for (const around of [step, ...run.blocksAround(step)]) {
    for (let depth = 0; depth <= path.length; depth += 1) {
      const { line, index } = addressOf({ step: around, path: path.slice(0, depth) });
      count +=
        renewals[line]?.filter(([first, last]) => first <= index && index <= last).length ?? 0;
    }
  }
  return count;
}

function addressOf({ step, path }: StepAddress): KeySlot {
  return { line: [step, ...path].slice(0, -1).join(" "), index: path.at(-1) ?? step };
}

function loopsAround(run: GraphRun, step: number): readonly number[] {
  return run
    .blocksAround(step)
    .filter((block) => run.stepAt(block).action.kind === "loop")
    .reverse();
}

/** A name-based UUIDv8 (RFC 9562 §5.8), so that a key fits wherever a job id does. */
function uuidOf(name: string): string {
  const hex = hash("sha256", name);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`;
}
