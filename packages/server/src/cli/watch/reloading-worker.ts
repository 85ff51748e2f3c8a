/**
 * A worker that is replaced when its code changes.
 *
 * - The old process drains only after the new one has connected, so code that cannot load replaces nothing.
 * - A reload never aborts a job.
 * - Files are polled and compared with what the newest process has read. Unlike file system events, that misses no atomic save,
 *   re-created folder or edit during a load, and works in the mounts of containers.
 */
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { reasonOf } from "../../base/error-reason.ts";
import { clockText, durationText } from "../output/time-text.ts";
import type { SupervisedWorker, WorkerProgram } from "../run/supervised-worker.ts";
import { WatchedProcess } from "./watched-process.ts";

export interface ReloadingWorkerOptions extends WorkerProgram {
  readonly taskFiles: readonly string[];
  /** Called each time that new code has connected. */
  readonly onReady?: () => void;
  readonly onNote: (text: string) => void;
}

/** Also how long files must stay unchanged, so that a burst of saves causes one reload. */
const POLL_MS = 100;
const RESTART_PAUSE_MS = 1_000;
/** Each reload during a long job leaves a process behind. */
const PROCESSES_MAX = 10;
/** They decide how imports resolve. npm writes the last after each install. */
const PROJECT_FILES = ["package.json", "tsconfig.json", "node_modules/.package-lock.json"];

export class ReloadingWorker implements SupervisedWorker {
  readonly failed: Promise<string>;
  readonly #options: ReloadingWorkerOptions;
  readonly #stopping = new AbortController();
  #processes: readonly WatchedProcess[] = [];
  /** Started ahead, so that a reload does not wait for Node and Baton to load. */
  #spare: WatchedProcess | undefined;
  /** The one that takes jobs. */
  #active: { readonly worker: WatchedProcess; readonly loadedAt: Date } | undefined;
  #loadCount = 0;

  constructor(options: ReloadingWorkerOptions) {
    this.#options = options;
    this.failed = new Promise((resolve) => {
      this.#run().catch((error: unknown) => {
        if (!this.#stopping.signal.aborted) resolve(`with its watcher: ${reasonOf(error)}`);
      });
    });
  }

  async stop(drainMs: number): Promise<boolean> {
    this.#stopping.abort();
    return (await Promise.all(this.#living().map((one) => one.stop(drainMs)))).every(Boolean);
  }

  kill(): void {
    this.#stopping.abort();
    for (const one of this.#living()) one.kill();
  }

  async #run(): Promise<never> {
    for (;;) {
      const worker = await this.#load();
      if (worker === undefined) continue;
      this.#spare = this.#fork();
      await this.#awaitChange(worker);
    }
  }

  /** @returns the process that has connected or failed; undefined if its code changed before that */
  async #load(): Promise<WatchedProcess | undefined> {
    const { taskFiles, onReady, onNote } = this.#options;
    await this.#awaitRoom();
    const worker = this.#living().find((one) => one === this.#spare) ?? this.#fork();
    this.#spare = undefined;
    const loadedAt = new Date();
    worker.load([...taskFiles, ...PROJECT_FILES].map((file) => path.resolve(file)));
    if (await this.#changesBefore(worker, () => worker.hasConnected || hasEnded(worker))) {
      await worker.retire();
      return undefined;
    }
    if (!worker.hasConnected) {
      onNote(`Cannot load the code. ${this.#activeText()} Waiting for a change.`);
      return worker;
    }
    await this.#active?.worker.retire();
    this.#active = { worker, loadedAt };
    this.#loadCount += 1;
    const took = durationText(Date.now() - loadedAt.getTime());
    onNote(`Loaded revision ${this.#loadCount} in ${took}. Watching for changes.`);
    onReady?.();
    return worker;
  }

  /** The death of the active worker is a reason to load again, too. */
  async #awaitChange(newest: WatchedProcess): Promise<void> {
    const active = this.#active?.worker;
    if (await this.#changesBefore(newest, () => hasEnded(active))) return;
    this.#active = undefined;
    this.#options.onNote(`The worker ended ${active?.howEnded}; starting it again.`);
    await this.#sleep(RESTART_PAUSE_MS);
  }

  async #changesBefore(worker: WatchedProcess, isOver: () => boolean): Promise<boolean> {
    for (let previous = ""; !isOver(); await this.#sleep(POLL_MS)) {
      const changes = worker.changes();
      if (changes !== "" && changes === previous) return true;
      previous = changes;
    }
    return false;
  }

  async #awaitRoom(): Promise<void> {
    const isFull = () => this.#living().length >= PROCESSES_MAX;
    if (!isFull()) return;
    this.#options.onNote(
      `The reload waits for jobs of earlier revisions to end; cancel them to continue. ${this.#activeText()}`,
    );
    while (isFull()) await this.#sleep(POLL_MS);
  }

  #activeText(): string {
    if (this.#active === undefined || hasEnded(this.#active.worker)) return "No worker is running.";
    return `Revision ${this.#loadCount} from ${clockText(this.#active.loadedAt)} is still running.`;
  }

  #fork(): WatchedProcess {
    this.#stopping.signal.throwIfAborted();
    const worker = new WatchedProcess(this.#options);
    this.#processes = [...this.#living(), worker];
    return worker;
  }

  #living(): readonly WatchedProcess[] {
    return this.#processes.filter((one) => !hasEnded(one));
  }

  #sleep(delayMs: number): Promise<void> {
    return sleep(delayMs, undefined, { signal: this.#stopping.signal });
  }
}

function hasEnded(worker: WatchedProcess | undefined): boolean {
  return worker?.howEnded !== undefined;
}
