/** The part of a test report that says where the time went. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { CAUSES, type Cause, type Cost, type Costs } from "../packages/server/test/cost.ts";
import { budgetSecondsOf } from "./test-budgets.ts";

const COSTLIEST_FILES_SHOWN = 10;
/** Has every file of the last run, with its causes. */
const TABLE = "node_modules/.cache/test-costs.tsv";
/** The first file of a process pays them for all that follow, so they count towards no budget. */
const SHARED_CAUSES: readonly Cause[] = ["loading test files", "starting PostgreSQL"];

export type Section = readonly [title: string, lines: readonly string[]];

/** The sections of the report. @param byFile the costs of each file */
export function costSections(byFile: ReadonlyMap<string, Costs>): readonly Section[] {
  const all = [...byFile.values()];
  const files = [...byFile]
    .map(([file, costs]) => ({ file, costs, total: sum(Object.values(costs)) }))
    .sort((left, right) => right.total.cpuMs - left.total.cpuMs);
  const overBudget = files.flatMap(({ file, costs }) => {
    const own = CAUSES.filter((cause) => !SHARED_CAUSES.includes(cause));
    const { cpuMs } = sum(own.map((cause) => costs[cause]));
    const budget = budgetSecondsOf(file);
    return cpuMs > budget * 1_000
      ? [`${file}: ${seconds(cpuMs)} s, for a budget of ${budget} s`]
      : [];
  });
  return [
    [
      `CPU and idle seconds of the costliest files (all are in ${TABLE})`,
      files.slice(0, COSTLIEST_FILES_SHOWN).map(({ file, total }) => lineOf(total, file)),
    ],
    [
      "CPU and idle seconds by cause",
      [
        ...CAUSES.map((cause) => lineOf(sum(all.map((costs) => costs[cause])), cause)),
        lineOf(sum(files.map(({ total }) => total)), "in all"),
      ],
    ],
    ["Warning: these files exceed their CPU budgets in scripts/test-budgets.ts", overBudget],
  ];
}

/** The line for a file that has just ended. */
export function progressLine(file: string, costs: Costs): string {
  const { cpuMs, idleMs } = sum(Object.values(costs));
  return `${seconds(cpuMs).padStart(7)} s CPU ${seconds(idleMs).padStart(7)} s idle  ${file}`;
}

export function writeCostTable(root: string, byFile: ReadonlyMap<string, Costs>): void {
  const rows = [...byFile].map(([file, costs]) => {
    const { cpuMs, idleMs } = sum(Object.values(costs));
    const ofCauses = CAUSES.map((cause) => costs[cause]?.cpuMs ?? 0);
    return [file, ...[cpuMs, idleMs, ...ofCauses].map(seconds)];
  });
  const head = ["file", "CPU", "idle", ...CAUSES.map((cause) => `CPU of ${cause}`)];
  mkdirSync(dirname(join(root, TABLE)), { recursive: true });
  writeFileSync(join(root, TABLE), [head, ...rows].map((row) => `${row.join("\t")}\n`).join(""));
}

function sum(costs: readonly (Cost | undefined)[]): Cost {
  return {
    cpuMs: costs.reduce((total, cost) => total + (cost?.cpuMs ?? 0), 0),
    idleMs: costs.reduce((total, cost) => total + (cost?.idleMs ?? 0), 0),
  };
}

function lineOf({ cpuMs, idleMs }: Cost, name: string): string {
  return `${seconds(cpuMs).padStart(7)} ${seconds(idleMs).padStart(7)}  ${name}`;
}

export function seconds(ms: number): string {
  return (ms / 1_000).toFixed(1);
}
