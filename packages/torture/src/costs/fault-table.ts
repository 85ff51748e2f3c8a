/** What the faults of a torture cost, as a table in Markdown. */
import type { FaultCost } from "./fault-log.ts";

const HEAD = [
  "at",
  "fault",
  "repeated jobs",
  "of healthy workers",
  "last repeat after",
  "recovery",
  "remark",
];

export function faultTable(costs: readonly FaultCost[]): readonly string[] {
  if (costs.length === 0) return [];
  const rows = costs.map((cost) => [
    secondsText(cost.atMs),
    cost.kind,
    String(cost.repeatCount),
    String(cost.healthyRepeatCount),
    cost.lastRepeatMs === undefined ? "" : secondsText(cost.lastRepeatMs),
    cost.recoveryMs === undefined ? "none" : secondsText(cost.recoveryMs),
    cost.remark ?? "",
  ]);
  const widths = HEAD.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)),
  );
  return [HEAD, widths.map((width) => "-".repeat(width)), ...rows].map(
    (row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`,
  );
}

/** @example "12.3 s" */
export function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
