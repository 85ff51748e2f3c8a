import type { LoopView } from "@baton/sdk";

import { tableText, type Column } from "../output/table.ts";

/** A line that counts the background loops, and a row for each server on which a loop needs attention. */
export function loopsText(loops: readonly LoopView[]): string {
  const troubled = loops.filter(needsAttention).toSorted((a, b) => a.name.localeCompare(b.name));
  const healthy = `Background loops: ${nameCount(loops) - nameCount(troubled)} healthy`;
  if (troubled.length === 0) return `${healthy}.`;
  return `${healthy}, ${nameCount(troubled)} failing or stalled.\n\n${tableText(COLUMNS, troubled)}`;
}

/** `failedCount` counts since the start of the server, so a loop that has failed and has no lag has recovered. */
function needsAttention({ isStalled, failedCount, lagMs }: LoopView): boolean {
  return isStalled || (failedCount > 0 && lagMs > 0);
}

function nameCount(loops: readonly LoopView[]): number {
  return new Set(loops.map(({ name }) => name)).size;
}

const COLUMNS: readonly Column<LoopView>[] = [
  { head: "LOOP", cell: ({ name }) => name },
  { head: "SERVER", cell: ({ server }) => server },
  { head: "FAILED", cell: ({ failedCount }) => String(failedCount), align: "right" },
  {
    head: "LAG",
    cell: ({ lagMs }) => `${(lagMs / 1_000).toFixed(1)} s`,
    style: ({ isStalled }) => (isStalled ? "red" : undefined),
    align: "right",
  },
];
