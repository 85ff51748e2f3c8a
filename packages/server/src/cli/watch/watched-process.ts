import type { ChildProcess } from "node:child_process";

import { endsWithin } from "../run/lifetime.ts";
import { endOf, forkWorker, stopWorker, type WorkerProgram } from "../run/supervised-worker.ts";
import { stampOf } from "./stamp.ts";
import { WATCHED_VARIABLE, type ToWatcher, type ToWorker } from "./watcher-link.ts";

/** A handler that blocks its process delays the confirmation of a drain. */
const CONFIRM_MS_MAX = 1_000;

/** A worker process with one version of the code. It loads Baton at once, and the user's files on `load`. */
export class WatchedProcess {
  /** Stays true after its end. */
  hasConnected = false;
  /** Such as "by SIGKILL"; undefined while it runs. */
  howEnded: string | undefined;
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #draining = Promise.withResolvers<void>();
  /** By path. */
  readonly #stamps = { file: new Map<string, string>(), folder: new Map<string, string>() };

  constructor(program: WorkerProgram) {
    const environment = { ...program.environment, [WATCHED_VARIABLE]: "true" };
    this.#child = forkWorker({ ...program, environment });
    this.#ended = endOf(this.#child)
      .catch((error: unknown) => `with ${String(error)}`)
      .then((how) => (this.howEnded = how));
    // The user's code can send messages too.
    this.#child.on("message", (message: ToWatcher | null) => {
      if (message?.kind === "ready") this.hasConnected = true;
      if (message?.kind === "draining") this.#draining.resolve();
      if (message?.kind !== "file" && message?.kind !== "folder") return;
      const stamps = this.#stamps[message.kind];
      if (!stamps.has(message.path)) stamps.set(message.path, message.stamp);
    });
  }

  /** @param files to watch besides those that it imports */
  load(files: readonly string[]): void {
    for (const file of files) this.#stamps.file.set(file, stampOf(file));
    this.#send("load");
  }

  /** The current stamps of the sources that have changed since it read them; empty if none has. */
  changes(): string {
    const hasFailed = !this.hasConnected && this.howEnded !== undefined;
    return [...this.#stamps.file, ...(hasFailed ? this.#stamps.folder : [])]
      .map(([path, loaded]) => {
        const stamp = stampOf(path);
        return stamp === loaded ? "" : `${path} ${stamp}\n`;
      })
      .join("");
  }

  /** Lets it finish its jobs without a time limit. Resolves when it takes no new ones. */
  async retire(): Promise<void> {
    // The signal ends an import that hangs, and drains a worker that has connected just now.
    if (!this.hasConnected) this.#child.kill("SIGTERM");
    this.#send("drain");
    await endsWithin(CONFIRM_MS_MAX, Promise.race([this.#draining.promise, this.#ended]));
  }

  /** @returns whether it has finished its jobs in time */
  stop(drainMs: number): Promise<boolean> {
    return stopWorker(this.#child, this.#ended, drainMs);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  #send(message: ToWorker): void {
    // It fails only if the process has ended, which `howEnded` reports.
    this.#child.send(message, () => undefined);
  }
}
