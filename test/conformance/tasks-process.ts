/** Starts the worker of the conformance tasks, in any SDK. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";

import { buildGoProgram, lacksGo } from "../go-environment.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import type { Stage } from "../stage.ts";
import { lacksRuntime, RUNTIME, runtimeCommand } from "./other-runtime.ts";

interface WorkerKind {
  readonly name: string;
  readonly style: string;
  readonly skip: string | boolean;
  /** The optional features that its SDK does not have. */
  readonly lacks?: readonly string[];
}

export const WORKERS: readonly WorkerKind[] = [
  { name: "TypeScript", style: "", skip: false },
  { name: `TypeScript on ${RUNTIME}`, style: RUNTIME, skip: lacksRuntime() },
  ...["def", "async", "isolated"].map((style) => ({
    name: `Python, ${style}`,
    style,
    skip: lacksPython(),
  })),
  { name: "Go", style: "go", skip: lacksGo(), lacks: ["encryption", "worker lifetimes"] },
];

/** @returns why a test that needs this optional feature is skipped for a worker, or false */
export function skipOf({ name, skip, lacks }: WorkerKind, feature?: string): string | boolean {
  if (feature !== undefined && lacks?.includes(feature))
    return `the ${name} SDK does not support ${feature}`;
  return skip;
}

// Before any test: the first installation blocks for a minute, in which the waits for other workers would time out.
const python = lacksPython() === false ? pythonEnvironment() : "";
const otherRuntime = lacksRuntime() === false ? runtimeCommand("tasks-program.ts") : [];
// After a data race, the program exits with the code 66.
const go =
  lacksGo() === false ? await buildGoProgram("./internal/conformance/tasks", { race: true }) : "";

function commandOf(style: string): readonly string[] {
  if (style === "") return [process.execPath, "--conditions=source", "tasks-program.ts"];
  if (style === RUNTIME) return otherRuntime;
  if (style === "go") return [go];
  return [python, "tasks_worker.py"];
}

export function aDirectory(stage: Stage): string {
  const directory = mkdtempSync(path.join(os.tmpdir(), "baton-conformance-"));
  stage.after(() => rmSync(directory, { recursive: true, maxRetries: 5 }));
  return directory;
}

export function aTasksWorker(stage: Stage, style: string, directory: string, options: object) {
  const [command = "", ...program] = commandOf(style);
  const child = spawn(command, [...program, directory, JSON.stringify(options), style], {
    cwd: import.meta.dirname,
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
  });
  /** As `<job> <attempt>`. */
  const starts: string[] = [];
  let log = "";
  createInterface(child.stdout).on("line", (line) => starts.push(line.replace("start ", "")));
  child.stderr.on("data", (data) => (log += data));
  // All processes of the worker share these pipes, so one that is left over would show here.
  const closed = once(child, "close").then(([code]): unknown => code);
  const signalGroup = (signal: NodeJS.Signals) => process.kill(-Number(child.pid), signal);
  stage.after(async () => {
    if ((child.exitCode ?? child.signalCode) === null) signalGroup("SIGKILL");
    if (stage.hasFailed) console.error(log.slice(-3_000));
    await closed;
  });
  return { child, starts, closed, signalGroup };
}
