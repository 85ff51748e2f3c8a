/** Starts the worker of the conformance tasks, in any SDK. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";

import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import type { Stage } from "../stage.ts";
import { lacksRuntime, RUNTIME, runtimeCommand } from "./other-runtime.ts";

export const WORKERS = [
  { name: "TypeScript", style: "", skip: false },
  { name: `TypeScript on ${RUNTIME}`, style: RUNTIME, skip: lacksRuntime() },
  ...["def", "async", "isolated"].map((style) => ({
    name: `Python, ${style}`,
    style,
    skip: lacksPython(),
  })),
];

// Before any test: the first installation blocks for a minute, in which the waits for other workers would time out.
const python = lacksPython() === false ? pythonEnvironment() : "";
const otherRuntime = lacksRuntime() === false ? runtimeCommand("tasks-program.ts") : [];

function commandOf(style: string): readonly string[] {
  if (style === "") return [process.execPath, "--conditions=source", "tasks-program.ts"];
  if (style === RUNTIME) return otherRuntime;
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
