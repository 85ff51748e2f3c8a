/** The process of `system-worker.ts`: a worker for each namespace that it is told of. */
import { createWorker, type Worker } from "@baton/sdk";
import { builtInTasks, optionsFromEnvironment } from "@baton/tasks";

import { sdkLogger } from "../../base/sdk-logger.ts";
import { startTracing } from "../../telemetry/tracing.ts";
import { EXIT } from "../exit-codes.ts";
import { endsWithin, openLifetime } from "./lifetime.ts";
import { createLogger } from "./log.ts";
import type { NamespaceMessage } from "./system-worker.ts";

/** Jobs of one namespace at the same time. Most of them wait for an answer; scripts take turns in a few threads. */
const SLOTS = 100;
const ORPHAN_DRAIN_MS_MAX = 10_000;

const logger = createLogger(process.env["BATON_LOG_LEVEL"] ?? "warn");
const tracing = await startTracing({
  environment: process.env,
  service: "baton-worker",
  onWarning: (message) => logger.warn(message),
});
// A server never talks to a container runtime, not even to remove the containers of dead workers.
const builtIn = builtInTasks({ ...optionsFromEnvironment(process.env), container: undefined });
const workers: Worker[] = [];
const lifetime = openLifetime(() => process.exit(EXIT.interrupted));

// Until the first message names a namespace, only the channel keeps this process alive.
process.channel?.ref();
process.on("message", ({ namespace, address, queue, tasks }: NamespaceMessage) => {
  const worker = createWorker({
    address,
    namespace,
    tls: false,
    tasks: builtIn.filter(({ name }) => tasks.includes(name)),
    queues: [queue],
    slots: SLOTS,
    name: `system (${process.pid})`,
    logger: { ...sdkLogger(logger), info: (message, fields = {}) => logger.debug(fields, message) },
  });
  workers.push(worker);
  worker.start().then(
    () => process.send?.({ kind: "ready" }),
    (error: unknown) => {
      // The unhandled rejection ends this process, and the server starts another.
      if (!lifetime.stopping.aborted) throw error;
    },
  );
});

await lifetime.stopRequested;
const drained = Promise.all(workers.map((worker) => worker.drain()));
if (!(await endsWithin(ORPHAN_DRAIN_MS_MAX, drained))) {
  await Promise.all(workers.map((worker) => worker.stop()));
}
await tracing?.stop();
process.exit(EXIT.ok);
