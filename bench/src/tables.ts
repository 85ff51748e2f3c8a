/** How the time of `data_analysis` grows with a CSV file: `node --conditions=source bench/src/tables.ts`. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import Table from "cli-table3";

import { dataAnalysisTask } from "../../packages/tasks/src/data-analysis.ts";
import { testContext } from "../../packages/tasks/test/task-context.ts";

const ROW_COUNTS = [100_000, 1_000_000];
const ROUNDS = 3;

const day = (row: number): string => String((row % 28) + 1).padStart(2, "0");
const FILES: Readonly<Record<string, (row: number) => string>> = {
  clean: (row) => `SO-${row},2026-01-${day(row)},"Chair, folding",${row % 50},${row % 300}.95\n`,
  "local dates and numbers": (row) =>
    `SO-${row};${day(row)}.01.2026;Chair, folding;${row % 50};${row % 300},95\n`,
};

const directory = await mkdtemp(join(tmpdir(), "baton-bench-tables-"));
const task = dataAnalysisTask({ files: { name: "files", setting: "", directory } });

/** The median. */
async function secondsOf(line: (row: number) => string, rowCount: number): Promise<number> {
  await writeFile(
    join(directory, "a.csv"),
    Array.from({ length: rowCount }, (_, row) => line(row)).join(""),
  );
  const input = {
    source: { file: "a.csv" },
    sql: "select sum(column4) from data",
    timeoutMs: 600_000,
  };
  const seconds: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const startMs = performance.now();
    await task.run(input, testContext().ctx);
    seconds.push((performance.now() - startMs) / 1_000);
  }
  return seconds.toSorted((a, b) => a - b)[Math.floor(ROUNDS / 2)] ?? 0;
}

const table = new Table({
  head: ["file", ...ROW_COUNTS.map((count) => `${count} rows, s`), "ratio"],
});
try {
  for (const [name, line] of Object.entries(FILES)) {
    const seconds: number[] = [];
    for (const rowCount of ROW_COUNTS) seconds.push(await secondsOf(line, rowCount));
    const [small = 0, large = 0] = seconds;
    table.push([name, small.toFixed(2), large.toFixed(2), (large / small).toFixed(1)]);
  }
} finally {
  await rm(directory, { recursive: true });
}
console.log(table.toString());
