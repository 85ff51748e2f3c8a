/** Kills, halts, stops and restarts the servers and workers of a torture, and notes each outage. */
import { pidInBackground, stopInBackground } from "@baton/server/internal";

import type { Outage, OutageLog } from "../costs/outages.ts";

export interface VictimProcessesOptions {
  /** Of their cluster. */
  readonly directory: string;
  readonly servers: readonly string[];
  readonly workers: readonly string[];
  readonly outages: OutageLog;
  /** Starts those of them that do not run, and waits until they are ready. */
  readonly start: (names: readonly string[]) => Promise<void>;
}

const STOP_MS_MAX = 60_000;

export class VictimProcesses {
  readonly #options: VictimProcessesOptions;
  /** For each process that a fault has hurt, what notes the end of its outage. */
  readonly #hurt = new Map<string, () => void>();

  constructor(options: VictimProcessesOptions) {
    this.#options = options;
  }

  isHurt(name: string): boolean {
    return this.#hurt.has(name);
  }

  async signal(name: string, signal: NodeJS.Signals): Promise<void> {
    const pid = await pidInBackground(this.#options.directory, name);
    if (pid === undefined) return;
    if (signal !== "SIGCONT") this.#begin(name, pid, signal === "SIGSTOP" ? "halted" : "killed");
    process.kill(pid, signal);
    if (signal === "SIGCONT") this.#end(name);
  }

  /** Resolves when the process is gone. */
  async stop(name: string): Promise<void> {
    const { directory } = this.#options;
    const pid = await pidInBackground(directory, name);
    if (pid !== undefined) this.#begin(name, pid, "stopped");
    await stopInBackground(directory, name, STOP_MS_MAX);
  }

  /** @default all that were hurt */
  async restart(names: readonly string[] = [...this.#hurt.keys()]): Promise<void> {
    await this.#options.start(names);
    for (const name of names) this.#end(name);
  }

  /** Starts the processes that have ended although no fault was aimed at them. */
  async restartCrashed(): Promise<void> {
    const { directory, servers, workers, start } = this.#options;
    const crashed: string[] = [];
    for (const name of [...servers, ...workers])
      if ((await pidInBackground(directory, name)) === undefined && !this.#hurt.has(name))
        crashed.push(name);
    await start(crashed);
  }

  #begin(name: string, pid: number, kind: Outage["kind"]): void {
    const { servers, outages } = this.#options;
    this.#end(name);
    const server = servers.indexOf(name);
    this.#hurt.set(name, outages.begin(kind, server < 0 ? { pid } : { server }));
  }

  #end(name: string): void {
    this.#hurt.get(name)?.();
    this.#hurt.delete(name);
  }
}
