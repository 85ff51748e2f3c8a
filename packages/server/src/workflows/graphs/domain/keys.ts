/**
 * The idempotency keys of a graph's steps. A key must stay the same when a retry repeats a step, or a card would be charged twice. It must
 * change when the step was undone or is rerun, or the provider would ignore the new charge as a duplicate.
 *
 * So a key is a hash of the run, the step address, and the number of times that this address and the blocks around it were undone or rerun.
 * A run stores nothing for its keys until its first repair or compensation. The jobs of translated workflows get no such key.
 */
import { hash } from "node:crypto";

import type { Keys, StepAddress, Renewals, RunState } from "../../runs/domain/run-state.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";

/** The address of a step in the current iterations of its loops. In a loop that has not begun, that is the first iteration. */
export function stepAddressOf(run: GraphRun, step: number, branch?: number): StepAddress {
  const path = run
    .loopsAround(step)
    .toReversed()
    .map((loop) => (run.state.loops[loop]?.iteration ?? 1) - 1);
  return { step, path: branch === undefined ? path : [...path, branch] };
}

/** A step address as users see it, such as `charge[2]`. */
export function nameOf(run: GraphRun, { step, path }: StepAddress): string {
  return run.stepAt(step).name + path.map((index) => `[${index}]`).join("");
}

export function keyOf(run: GraphRun, address: StepAddress): string {
  // A child run derives its keys from the key of its parent's step, so they change when that step is undone or rerun.
  const { key = run.facts.id, keys } = run.state;
  return uuidOf(`${key} ${stepAddressId(run, address)} ${countAt(run, keys?.undone, address)}`);
}

export function compensationKey(stepKey: string): string {
  return uuidOf(`${stepKey} compensate`);
}

/**
 * Identifies a step address within its run until a rerun or restart. Unlike the key, it survives compensation, so a step that was undone
 * still finds its earlier child run and the signal that it had received.
 */
export function stepAddressId(run: GraphRun, address: StepAddress): string {
  const { keys, executionsBefore = 0 } = run.state;
  return `${nameOf(run, address)} ${keys?.epoch ?? executionsBefore} ${countAt(run, keys?.rerun, address)}`;
}

/** Creates `state.keys`. Its presence makes steps look for their earlier children and signals, which a first execution need not do. */
export function trackKeys(state: RunState): Keys {
  return (state.keys ??= { epoch: state.executionsBefore ?? 0, rerun: {}, undone: {} });
}

/** Gives a step address and all addresses in it new keys. With an empty path, that is every execution of the step. */
export function renew(run: RunDraft, cause: "rerun" | "undone", address: StepAddress): void {
  addToRanges(trackKeys(run.state)[cause], slotOf(address));
}

/**
 * A step address in the form in which `Renewals` stores it: `index` is its last number, and `line` names all before that. So the
 * neighbouring items of an `each` merge into one range, and the state stays small for 100,000 items.
 */
export interface KeySlot {
  readonly line: string;
  readonly index: number;
}

/** Stands for the current key of a step address until a restart. A renewed key has another slot, so it does not count as spent. */
export function keyAddress(run: GraphRun, address: StepAddress): KeySlot {
  const { rerun, undone } = run.state.keys ?? {};
  const { line, index } = slotOf(address);
  return {
    line: `${line}/${countAt(run, rerun, address)}/${countAt(run, undone, address)}`,
    index,
  };
}

/** The step address of a slot from {@link keyAddress}. */
export function addressOf({ line, index }: KeySlot): StepAddress {
  const before = line.slice(0, line.indexOf("/"));
  const [step, ...path] = [...(before === "" ? [] : before.split(" ").map(Number)), index];
  return { step, path };
}

/** Adds an index, and merges it with the ranges next to it. An index that is added twice is in two ranges, and so counts twice. */
export function addToRanges(renewals: Renewals, { line, index }: KeySlot): void {
  const ranges = renewals[line] ?? [];
  const before = ranges.find(([, last]) => last === index - 1);
  const after = ranges.find(([first]) => first === index + 1);
  const others = ranges.filter((range) => range !== before && range !== after);
  renewals[line] = [...others, [before?.[0] ?? index, after?.[1] ?? index]];
}

/**
 * How often a step address was renewed: by itself, with a whole iteration or step, or with a block around it. A renewal is stored only for
 * the address that was undone or rerun. Without the sum, a charge in a refunded group would keep its key, and the provider would ignore it
 * after a retry.
 */
function countAt(
  run: GraphRun,
  renewals: Renewals | undefined,
  { step, path }: StepAddress,
): number {
  if (renewals === undefined) return 0;
  let count = 0;
  for (const around of [step, ...run.blocksAround(step)]) {
    for (let depth = 0; depth <= path.length; depth += 1) {
      const { line, index } = slotOf({ step: around, path: path.slice(0, depth) });
      count +=
        renewals[line]?.filter(([first, last]) => first <= index && index <= last).length ?? 0;
    }
  }
  return count;
}

function slotOf({ step, path }: StepAddress): KeySlot {
  return { line: [step, ...path].slice(0, -1).join(" "), index: path.at(-1) ?? step };
}

/** A name-based UUIDv8 (RFC 9562 §5.8), so that a key fits wherever a job id does. */
function uuidOf(name: string): string {
  const hex = hash("sha256", name);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`;
}
