/** A worker's side of the channel to the process that watches its code. */
import { EXIT, type ExitCode } from "../exit-codes.ts";
import { describeFailure, failureText } from "../failure.ts";
import { onParentExit } from "../run/parent.ts";
import { projectFolders, traceImports, type Source } from "./trace-imports.ts";

/** Marks a watched process. It is not a setting, so it lacks their prefix. */
export const WATCHED_VARIABLE = "_BATON_WATCHED";

export type ToWorker = "load" | "drain";
export type ToWatcher = Source | { readonly kind: "ready" | "draining" };

export interface WatcherLink {
  /** Waits until this process is to load its code, and reports its imports from then on. */
  awaitTurn(): Promise<void>;
  /** Calls `drain` when a worker with newer code has connected. */
  onReplaced(drain: () => void): void;
  /** Prints why the worker cannot start. Resolves when the watcher has been sent all imports. */
  fail(error: unknown): Promise<ExitCode>;
}

/** @returns undefined unless a watcher has started this process */
export function openWatcherLink(): WatcherLink | undefined {
  if (process.env[WATCHED_VARIABLE] === undefined) return undefined;
  delete process.env[WATCHED_VARIABLE];
  // Until there is a worker, there is nothing to drain.
  let retire = (): void => process.exit(EXIT.ok);
  const stopWatchingParent = onParentExit(retire);
  process.channel?.ref();
  const turn = received("load");
  void received("drain").then(() => retire());
  let sent = Promise.resolve();
  const send = (message: ToWatcher) => {
    // With a callback, a closed channel raises no error event.
    sent = new Promise((resolve) => void process.send?.(message, undefined, {}, () => resolve()));
  };
  return {
    awaitTurn: async () => {
      await turn;
      traceImports(send);
    },
    onReplaced: (drain) => {
      stopWatchingParent();
      retire = () => {
        drain();
        send({ kind: "draining" });
      };
    },
    fail: async (error) => {
      for (const folder of projectFolders()) send(folder);
      const failure = describeFailure(error, "worker");
      process.stderr.write(`${failureText(failure)}\n`);
      await sent;
      return failure.exitCode;
    },
  };
}

function received(wanted: ToWorker): Promise<void> {
  return new Promise((resolve) => {
    process.on("message", (message) => {
      if (message === wanted) resolve();
    });
  });
}
