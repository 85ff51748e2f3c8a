/** The inside of an isolated attempt's process: loads the task, runs it once, and waits to be killed. */
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";

import { BatonError } from "../../base/errors.ts";
import { BatonClient } from "../../create-client.ts";
import { holdingSecrets } from "../../jobs/given-secrets.ts";
import { collectTasks, type Task } from "../../jobs/task.ts";
import { PLATFORM } from "../../platform/platform.ts";
import { ChunkSource, type ChunkBatch } from "../../streams/chunk-source.ts";
import { withOutageWaits } from "../../transport/outage-wait.ts";
import { readValue } from "../../values/large-integers.ts";
import { AttemptContext, type ReportSink } from "../attempt-context.ts";
import { Attempt } from "../attempt.ts";
import { classifyOutcome } from "../classify-outcome.ts";
import { enqueueNext } from "../enqueue-next.ts";
import { afterChunks, execute, type Settlement } from "../execute.ts";
import { encodeFields, encodeMessage } from "../log-buffer.ts";
import type { Fields, FromProcess, RunMessage, ToProcess } from "./messages.ts";
import { relayedCheckpoints } from "./relay-checkpoints.ts";

/** A thread, because the handler may block this one. On Windows, children end with their parent. */
const KILL_ORPHAN = `
  const { workerData: workerPid } = require("node:worker_threads");
  setInterval(() => {
    if (process.ppid !== workerPid) process.kill(-process.pid, "SIGKILL");
  }, 200);`;

export function serveAttempt(): void {
  const workerData = Number(process.argv[2]);
  new Worker(KILL_ORPHAN, { eval: true, workerData, execArgv: [] }).unref();
  // Service managers signal all processes of a service. The worker decides when its jobs stop.
  for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(signal, () => undefined);
  process.on("disconnect", () =>
    process.kill(PLATFORM.hasSignals ? -process.pid : process.pid, "SIGKILL"),
  );
  let attempt: Attempt | undefined;
  process.on("message", (told: ToProcess) => {
    if (told.kind === "room" || told.kind === "checkpoint") return;
    if (told.kind === "stop") return attempt?.stop(told.reason, told.message);
    attempt = new Attempt(told.job, told.namespace, told.outlastsLease);
    attempt.phase = "running";
    void run(attempt, told);
  });
}

async function run(attempt: Attempt, told: RunMessage): Promise<void> {
  const { job, resultBytesMax } = told;
  let fatal: Task["fatal"];
  const settlement = await new Promise<Settlement>((resolve, reject) => {
    // Not left to Node, which would print it with its secrets.
    process.on("uncaughtException", reject);
    const context = new AttemptContext(attempt, sinkOf(told));
    load(told)
      .then((tasks) => {
        fatal = tasks.get(job.task)?.fatal;
        attempt.largeIntegers = tasks.get(job.task)?.largeIntegers;
        return holdingSecrets(attempt, () =>
          withOutageWaits(attempt, () => execute(tasks, job, context), job.jobId),
        );
      })
      .then(resolve, reject);
  }).catch((error: unknown): Settlement => ({ kind: "threw", error }));
  attempt.followUps?.end();
  const last = attempt.chunks ? await afterChunks(attempt.chunks, settlement) : settlement;
  const { stopReason, largeIntegers } = attempt;
  const facts = { task: job.task, knownTasks: [], stopReason, resultBytesMax, fatal: [fatal] };
  const ending = classifyOutcome(last, { ...facts, largeIntegers });
  send({ kind: "ended", ending, usage: attempt.usage });
}

interface Loader {
  loadTasks(path: string, options: { readonly mayBeEmpty: true }): Promise<unknown>;
}

async function load({ job, file, loader }: RunMessage): Promise<ReadonlyMap<string, Task>> {
  const tasks = collectTasks();
  const importUrl = (url: string): Promise<Loader> =>
    // oxlint-disable-next-line typescript/no-implied-eval, typescript/no-unsafe-call, typescript/no-unsafe-return -- The build would turn `import()` into `require`.
    new Function("url", "return import(url)")(url);
  if (loader === undefined) await importUrl(pathToFileURL(file).href);
  else await (await importUrl(loader)).loadTasks(file, { mayBeEmpty: true });
  if (tasks.has(job.task)) return tasks;
  const message = `importing ${file}, which isolate names, does not define the task "${job.task}"`;
  throw new BatonError("invalid_argument", message);
}

function sinkOf({ connection }: RunMessage): ReportSink {
  let client: BatonClient | undefined;
  return {
    chunks: (attempt) => (attempt.chunks ??= new ChunkSource(sendChunks)),
    checkpoints: relayedCheckpoints(send),
    progress: (_, value) => send({ kind: "progress", value }),
    log: (_, level, message, fields) =>
      send({
        kind: "log",
        level,
        message: encodeMessage(message),
        fields: plainFields(fields),
      }),
    enqueue: enqueueNext(() => {
      if (connection !== undefined) return (client ??= new BatonClient(connection));
      const message =
        "ctx.enqueue of an isolated task needs the option tls instead of credentials, keys instead of a codec object, and a worker without enqueue middleware";
      throw new BatonError("invalid_argument", message);
    }),
  };
}

/** The worker masks and stores them. */
function sendChunks(batch: ChunkBatch): Promise<void> {
  return new Promise((resolve, reject) => {
    const listen = (told: ToProcess): void => {
      if (told.kind !== "room") return;
      process.off("message", listen);
      if (told.refusal === undefined) resolve();
      else reject(new BatonError(told.refusal.code, told.refusal.message));
    };
    process.on("message", listen);
    send({ kind: "chunks", batch });
  });
}

/** As they are logged, so that they can be copied whatever they contain. */
function plainFields(fields: Fields): Fields {
  const plain = readValue(String(encodeFields(fields)) || "null");
  return typeof plain === "object" && plain !== null ? { ...plain } : undefined;
}

function send(baton: FromProcess): void {
  process.send?.({ baton });
}
