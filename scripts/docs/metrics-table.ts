import { WORKER_METRICS } from "../../packages/sdk/src/worker/worker-figures.ts";
import { METRICS } from "../../packages/server/src/telemetry/metric-table.ts";

/** The metrics of a server as a table, from the rows of metric-table.ts. */
export function metricsTable(): string {
  const rows = METRICS.map(({ name, type, labels, help, scope }) =>
    row(name, scope === "cluster" ? `${type}, cluster` : type, labels, help),
  );
  return ["| metric | type | labels | meaning |", "|---|---|---|---|", ...rows].join("\n");
}

/** The same for a worker. */
export function workerMetricsTable(): string {
  const rows = WORKER_METRICS.map(({ name, type, labels, help }) => row(name, type, labels, help));
  return ["| metric | type | labels | meaning |", "|---|---|---|---|", ...rows].join("\n");
}

function row(name: string, type: string, labels: readonly string[], help: string): string {
  const shown = labels.map((label) => `\`${label}\``).join(", ");
  return `| \`${name}\` | ${type} | ${shown} | ${help.replaceAll("|", "\\|")} |`;
}
