/**
 * Runs one attempt in a process of its own. The process, and all that it has started, is killed when the attempt is over for any
 * reason. If the worker is killed, the process kills itself.
 */
import { fork } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { isAbsolute } from "node:path";
import { fileURLToPath } from "node:url";

import { BatonError } from "../../base/errors.ts";
import { shown } from "../../base/shown.ts";
import type { LeasedJob } from "../../gen/baton/v1/worker.ts";
import type { Task } from "../../jobs/task.ts";
import type { Middleware } from "../../middleware/middleware.ts";
import { AS_TREE, signalTree } from "../../platform/process-tree.ts";
import { withCurrentCredentials, type ConnectionOptions } from "../../transport/connection.ts";
import type { ReportSink } from "../attempt-context.ts";
import type { Attempt, Ending } from "../attempt.ts";
import { endingOfStop } from "../classify-outcome.ts";
import type { Settlement } from "../execute.ts";
import { messageOf, toWireError, wireError } from "../job-error.ts";
import { answerCheckpoint } from "./relay-checkpoints.ts";
import type { Envelope, ToProcess } from "./messages.ts";
import { programPath } from "./program.cjs";

/** Options of Node or Bun that would make the process do something else, or take the worker's debugger port. */
const WORKER_ONLY = /^--(inspect|watch|hot|test|input-type)/;
const EVALUATES = /^(-e|-p|-pe|--eval|--print)(=|$)/;

/**
 * The path of the module that an isolated task names.
 *
 * @throws BatonError invalid_argument when a process could not load the task from it
 */
export function isolatedFile({ name, isolate }: Task): string {
  const refuse = (problem: string): never => {
    const message = `isolate of task "${name}" ${problem}`;
    throw new BatonError("invalid_argument", message, { option: "isolate" });
  };
  const given = String(isolate);
  const file = given.startsWith("file:") ? fileURLToPath(given) : given;
  if (!isAbsolute(file) || !existsSync(file)) {
    refuse(`must be import.meta.url or __filename of the task's module, got ${shown(isolate)}`);
  }
  const [, main = ""] = process.argv;
  if (existsSync(main) && realpathSync(main) === realpathSync(file)) {
    refuse("names the main program, which would run again for each job; move the task to a module");
  }
  if (!programPath.endsWith("program.cjs") || !existsSync(programPath)) {
    refuse("needs the files of @baton/sdk; mark the package as external in the bundler");
  }
  return file;
}

/** Never rejects. */
export function runIsolated(
  attempt: Attempt,
  file: string,
  options: {
    readonly job: LeasedJob;
    readonly settings: {
      readonly middleware: readonly Middleware[];
      readonly connectionOptions: ConnectionOptions;
      readonly loader: string | undefined;
    };
    readonly sink: ReportSink;
    readonly resultBytesMax: number;
  },
): Promise<Settlement> {
  const { job, settings, sink, resultBytesMax } = options;
  return new Promise<Ending>((resolve, reject) => {
    const { credentials, ...connection } = withCurrentCredentials(settings.connectionOptions);
    const child = fork(programPath, [String(process.pid)], {
      execArgv: process.execArgv.filter(
        (one, index, all) =>
          !WORKER_ONLY.test(one) && !EVALUATES.test(one) && !EVALUATES.test(all[index - 1] ?? ""),
      ),
      serialization: "advanced",
      // A group of its own: Ctrl-C drains the worker, and must not end its jobs.
      ...AS_TREE,
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    attempt.onEnd = () => signalTree(child, "SIGKILL");
    child.on("error", reject);
    child.on("close", (code, signal) => {
      reject(new Error(signal === null ? `exited with code ${code}` : `was killed by ${signal}`));
    });
    child.on("message", (envelope: Envelope | null) => {
      const told = envelope?.baton;
      if (told?.kind === "ended") attempt.usage = told.usage;
      if (told?.kind === "ended") resolve(told.ending);
      if (told?.kind === "progress") sink.progress(attempt, told.value);
      if (told?.kind === "log") sink.log(attempt, told.level, told.message, told.fields);
      if (told?.kind === "checkpoint")
        void answerCheckpoint(sink.checkpoints, attempt, told).then(send);
      if (told?.kind === "chunks")
        sink
          .chunks(attempt)
          .forward(told.batch)
          .then(
            () => send({ kind: "room" }),
            (error: unknown) => send({ kind: "room", refusal: toWireError(error) }),
          );
    });
    // A message fails only when the process has ended, which "close" tells.
    const send = (message: ToProcess): void => void child.send(message, () => undefined);
    const { namespace, signal } = attempt;
    const canCopy =
      credentials === undefined &&
      typeof connection.codec !== "object" &&
      !settings.middleware.some((one) => one.enqueue);
    send({
      kind: "run",
      job,
      namespace,
      outlastsLease: attempt.outlastsLease,
      file,
      loader: settings.loader,
      resultBytesMax,
      connection: canCopy ? connection : undefined,
    });
    signal.addEventListener("abort", () => {
      const reason = attempt.stopReason ?? "lease_lost";
      send({ kind: "stop", reason, message: messageOf(signal.reason) });
    });
  })
    .catch((error: unknown): Ending => {
      const message = `the process of the attempt failed: ${messageOf(error)}`;
      return attempt.stopReason === undefined
        ? { kind: "retry", error: wireError("process_crashed", message) }
        : endingOfStop(attempt.stopReason, message);
    })
    .then((ending) => ({ kind: "ended", ending }));
}
