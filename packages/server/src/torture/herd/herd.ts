/** A herd of workers, in a process of its own, each of which holds a running job for as long as a fault lasts. */
import { fork, type ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import type { Failures } from "../failures.ts";
import { HERD_TASK, HerdState, type HerdCommand, type HerdPlan } from "./herd-messages.ts";

export interface HerdOptions extends HerdPlan {
  readonly client: Client;
  readonly failures: Failures;
  readonly logFile: string;
}

const PROGRAM = path.join(import.meta.dirname, `herd-program${path.extname(import.meta.filename)}`);
/** Other faults may be under way. */
const START_MS_MAX = 180_000;
const FINISH_MS_MAX = 300_000;
const EXIT_MS_MAX = 20_000;
const POLL_MS = 100;

export class Herd implements AsyncDisposable {
  readonly #options: HerdOptions;
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;
  #state: HerdState = { byServer: {}, runningCount: 0 };

  constructor(options: HerdOptions) {
    const { address, workerCount, journals, logFile } = options;
    this.#options = options;
    mkdirSync(journals, { recursive: true });
    const log = openSync(logFile, "a", 0o600);
    this.#process = fork(PROGRAM, [JSON.stringify({ address, workerCount, journals })], {
      // Without other options of this process: a debugger's port is taken, for example.
      execArgv: process.execArgv.filter((option) => option.startsWith("--conditions")),
      stdio: ["ignore", log, log, "ipc"],
    });
    closeSync(log);
    this.#exited = once(this.#process, "exit");
    this.#process.on("message", (state) => (this.#state = HerdState.parse(state)));
  }

  /** Gives each worker a job, and waits until all are running. @throws Error if they do not start */
  async occupy(): Promise<void> {
    const { client, failures, workerCount, logFile } = this.#options;
    const key = randomUUID();
    const enqueue = async (): Promise<boolean> => {
      const inputs = Array.from({ length: workerCount }, (_, index) => index);
      const call = client.enqueueMany(HERD_TASK, inputs, (_, index) => ({
        idempotencyKey: `${key}-${index}`,
      }));
      return (await failures.tolerate(call)) !== undefined;
    };
    const connectedCount = (): number =>
      Object.values(this.#state.byServer).reduce((a, b) => a + b, 0);
    const isOccupied =
      (await this.#until(() => connectedCount() === workerCount, START_MS_MAX)) &&
      (await this.#until(enqueue, START_MS_MAX)) &&
      (await this.#until(() => this.#state.runningCount >= workerCount, START_MS_MAX));
    if (!isOccupied)
      throw new Error(`The herd of ${workerCount} workers did not start. Its log is ${logFile}.`);
  }

  /** The number of workers that this server was the last to welcome. */
  countAt(server: string): number {
    return this.#state.byServer[server] ?? 0;
  }

  /** Waits until other servers have welcomed all workers of this one, or the time is up. */
  async untilLeft(server: string, waitMsMax: number): Promise<void> {
    await this.#until(() => this.countAt(server) === 0, waitMsMax);
  }

  /** Lets all jobs end. Those that were lost start again meanwhile, which the journal shows. @throws Error if some do not end */
  async finish(): Promise<void> {
    const { client, failures, logFile } = this.#options;
    this.#send("finish");
    const filter = { task: HERD_TASK, states: ["scheduled", "queued", "running"] } as const;
    const isOver = async (): Promise<boolean> =>
      (await failures.tolerate(client.listJobs(filter, { limit: 1 })))?.jobs.length === 0;
    if (!(await this.#until(isOver, FINISH_MS_MAX)))
      throw new Error(`The jobs of the herd did not end. Its log is ${logFile}.`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#send("finish");
    this.#send("exit");
    using _ = setTimeout(() => this.#process.kill("SIGKILL"), EXIT_MS_MAX);
    await this.#exited;
  }

  #send(command: HerdCommand): void {
    // The callback takes the error if the process has ended.
    this.#process.send(command, () => undefined);
  }

  /** @returns false if the time is up, or the process has ended */
  async #until(isSo: () => boolean | Promise<boolean>, waitMsMax: number): Promise<boolean> {
    const endMs = performance.now() + waitMsMax;
    while (!(await isSo())) {
      if (performance.now() > endMs || !this.#process.connected) return false;
      await sleep(POLL_MS);
    }
    return true;
  }
}
