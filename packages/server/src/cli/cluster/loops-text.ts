import type { LoopView } from "@baton/sdk";

import { tableText, type Column } from "../output/table.ts";

type Loops = readonly [name: string, onServers: readonly LoopView[]];

/** One row for each background loop, over all servers. */
export function loopsText(loops: readonly LoopView[]): string {
  const byName = [...Map.groupBy(loops, ({ name }) => name)];
  return tableText(
    COLUMNS,
    byName.toSorted(([a], [b]) => a.localeCompare(b)),
  );
}

const COLUMNS: readonly Column<Loops>[] = [
  { head: "LOOP", cell: ([name]) => name },
  { head: "PASSES", cell: (row) => String(sum(row, (loop) => loop.passCount)), align: "right" },
  { head: "FAILED", cell: (row) => String(sum(row, (loop) => loop.failedCount)), align: "right" },
  { head: "MEAN", cell: (row) => `${meanMs(row).toFixed(1)} ms`, align: "right" },
  {
    head: "LAG",
    cell: ([, loops]) => `${(Math.max(...loops.map(({ lagMs }) => lagMs)) / 1_000).toFixed(1)} s`,
    style: ([, loops]) => (loops.some(({ isStalled }) => isStalled) ? "red" : undefined),
    align: "right",
  },
];

function meanMs(row: Loops): number {
  return (
    sum(row, (loop) => loop.durationMs * loop.passCount) /
    Math.max(
      1,
      sum(row, (loop) => loop.passCount),
    )
  );
}

function sum([, loops]: Loops, figure: (loop: LoopView) => number): number {
  return loops.reduce((total, loop) => total + figure(loop), 0);
}
