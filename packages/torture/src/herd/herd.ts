/**
 * A herd of workers, in a process of its own, each of which holds a running job for as long as a fault lasts. If the worker program of
 * another SDK takes part in the torture, one worker of it joins each herd.
 */
import { fork, spawn, type ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";
import { logFileOf } from "@baton/server/internal";

import type { Failures } from "../failures.ts";
import type { Fault, OwnCluster, Victims } from "../faults.ts";
import { readJournals } from "../journal.ts";
import { HERD_TASK, HerdState, type HerdCommand } from "./herd-messages.ts";

export interface HerdSite {
  readonly client: Client;
  readonly failures: Failures;
  readonly victims: Victims;
  readonly cluster: OwnCluster;
  /** Of the load. */
  readonly journals: string;
}

interface HerdOptions {
  /** Where the workers connect. */
  readonly address: string;
  /** @default SMALL_HERD */
  readonly workerCount?: number;
}

export const SMALL_HERD = 30;
const PROGRAM = path.join(import.meta.dirname, `herd-program${path.extname(import.meta.filename)}`);
/** Other faults may be under way. */
const START_MS_MAX = 180_000;
const FINISH_MS_MAX = 300_000;
const EXIT_MS_MAX = 20_000;
const POLL_MS = 100;

/** A herd's journals have their own folder. The checker of the load would report their jobs as missing from its list. */
export function herdJournalsIn(journals: string): string {
  return path.join(journals, "herd");
}

/** Runs `hurt` while each worker of a new herd has a job. Then it starts the servers that are down, and lets the jobs end. */
export async function withHerd(
  site: HerdSite,
  options: HerdOptions,
  { onPrepared }: Fault,
  hurt: (herd: Herd) => Promise<string | void>,
): Promise<string | void> {
  const { victims } = site;
  await using herd = new Herd(site, options);
  await herd.occupy();
  onPrepared?.();
  const remark = await hurt(herd);
  await victims.restart(victims.servers.filter((name) => victims.isHurt(name)));
  await herd.finish();
  return remark;
}

/** @returns false if the time is up */
export async function until(
  isSo: () => boolean | Promise<boolean>,
  waitMsMax: number = START_MS_MAX,
): Promise<boolean> {
  const endMs = performance.now() + waitMsMax;
  while (!(await isSo())) {
    if (performance.now() > endMs) return false;
    await sleep(POLL_MS);
  }
  return true;
}

export class Herd implements AsyncDisposable {
  readonly #site: HerdSite;
  readonly #workerCount: number;
  readonly #journals: string;
  readonly #logFile: string;
  readonly #process: ChildProcess;
  /** The worker of another SDK. */
  readonly #guest: ChildProcess | undefined;
  readonly #exited: Promise<unknown>;
  #state: HerdState = { byServer: {}, runningCount: 0 };

  constructor(site: HerdSite, { address, workerCount = SMALL_HERD }: HerdOptions) {
    const { directory, program } = site.cluster;
    const journals = herdJournalsIn(site.journals);
    this.#site = site;
    this.#workerCount = workerCount;
    this.#journals = journals;
    this.#logFile = logFileOf(directory, "herd");
    mkdirSync(journals, { recursive: true });
    const log = openSync(this.#logFile, "a", 0o600);
    this.#process = fork(PROGRAM, [JSON.stringify({ address, workerCount, journals })], {
      // Without other options of this process: a debugger's port is taken, for example.
      execArgv: process.execArgv.filter((option) => option.startsWith("--conditions")),
      stdio: ["ignore", log, log, "ipc"],
    });
    if (program !== undefined) {
      this.#guest = spawn(program, ["--herd", "--name=herd-guest", `--address=${address}`], {
        env: { ...process.env, BATON_TORTURE_JOURNALS: journals },
        stdio: ["pipe", log, log],
      });
      // A command can be written after the process has ended.
      this.#guest.stdin?.on("error", () => undefined);
    }
    closeSync(log);
    this.#exited = Promise.all(this.#processes.map((child) => once(child, "exit")));
    this.#process.on("message", (state) => (this.#state = HerdState.parse(state)));
  }

  /** Whether each worker has started a job. */
  get isBusy(): boolean {
    const guest = this.#guest;
    return (
      this.#state.runningCount >= this.#workerCount &&
      (guest === undefined || readJournals(this.#journals).some(({ pid }) => pid === guest.pid))
    );
  }

  /** Waits until the workers are connected, except the guest. @throws Error if they do not connect */
  connect(): Promise<void> {
    const count = (): number => Object.values(this.#state.byServer).reduce((a, b) => a + b, 0);
    const isConnected = (): boolean => count() === this.#workerCount;
    return this.#require(isConnected, START_MS_MAX, "The herd did not connect");
  }

  /** Gives each worker a job, and waits until all are running. @throws Error if they do not start */
  async occupy(): Promise<void> {
    const { client, failures } = this.#site;
    const key = randomUUID();
    const enqueue = async (): Promise<boolean> => {
      const length = this.#workerCount + (this.#guest === undefined ? 0 : 1);
      const inputs = Array.from({ length }, () => ({}));
      const call = client.enqueueMany(HERD_TASK, inputs, (_, index) => ({
        idempotencyKey: `${key}-${index}`,
      }));
      return (await failures.tolerate(call)) !== undefined;
    };
    await this.connect();
    for (const isSo of [enqueue, () => this.isBusy])
      await this.#require(isSo, START_MS_MAX, "The jobs of the herd did not start");
  }

  /** The number of workers that this server was the last to welcome, without the guest. */
  countAt(server: string): number {
    return this.#state.byServer[server] ?? 0;
  }

  /** Lets all jobs end. Those that were lost start again meanwhile, which the journal shows. @throws Error if some do not end */
  async finish(): Promise<void> {
    const { client, failures } = this.#site;
    this.send("finish");
    const filter = { task: HERD_TASK, states: ["scheduled", "queued", "running"] } as const;
    const isOver = async (): Promise<boolean> =>
      (await failures.tolerate(client.listJobs(filter, { limit: 1 })))?.jobs.length === 0;
    await this.#require(isOver, FINISH_MS_MAX, "The jobs of the herd did not end");
  }

  send(command: HerdCommand): void {
    // The callback takes the error if the process has ended.
    this.#process.send(command, () => undefined);
    if (command === "exit") this.#guest?.kill("SIGTERM");
    else this.#guest?.stdin?.write(`${command}\n`);
  }

  /** Kills all workers, and notes that as their outage. */
  kill(): void {
    for (const child of this.#processes) {
      if (child.pid !== undefined) this.#site.victims.outages.begin("killed", { pid: child.pid });
      child.kill("SIGKILL");
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.send("finish");
    this.send("exit");
    using _ = setTimeout(() => {
      for (const child of this.#processes) child.kill("SIGKILL");
    }, EXIT_MS_MAX);
    await this.#exited;
  }

  get #processes(): readonly ChildProcess[] {
    return this.#guest === undefined ? [this.#process] : [this.#process, this.#guest];
  }

  /** @throws Error if the time is up, or a process has ended */
  async #require(
    isSo: () => boolean | Promise<boolean>,
    waitMsMax: number,
    problem: string,
  ): Promise<void> {
    const hasEnded = (): boolean =>
      this.#processes.some(({ exitCode, signalCode }) => (exitCode ?? signalCode) !== null);
    if (!(await until(() => hasEnded() || isSo(), waitMsMax)) || hasEnded())
      throw new Error(`${problem}. Its log is ${this.#logFile}.`);
  }
}
