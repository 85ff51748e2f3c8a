/**
 * A worker of the SDK that writes down what its handlers do. Its one argument is a `WorkerProgramInput`. Sends a message
 * when it is connected; drains on SIGTERM; ends when the test's process is gone.
 */
import { createWorker } from "@baton/sdk";

import { onParentExit } from "../../packages/server/src/cli/run/parent.ts";
import { orderFunction, transferTask } from "../../packages/torture/src/effects/bank-files.ts";
import { JournalWriter } from "../../packages/torture/src/journal.ts";
import { loadTask } from "../../packages/torture/src/load-task.ts";
import { modelTask } from "../../packages/torture/src/model-task.ts";
import type { WorkerProgramInput } from "./worker-process.ts";

const input: WorkerProgramInput = JSON.parse(process.argv[2] ?? "{}");
const journal = new JournalWriter(input.journals);

const worker = createWorker({
  address: input.address,
  name: input.name,
  slots: input.slots,
  ...(input.leaseMs !== undefined && { leaseMs: input.leaseMs }),
  tasks: [loadTask(journal), modelTask(journal, input.journals), transferTask(input.journals)],
  workflows: [orderFunction(input.journals)],
  logger: {
    debug: (message, fields) => tell("debug", message, fields),
    info: (message, fields) => tell("info", message, fields),
    warn: (message, fields) => tell("warn", message, fields),
    error: (message, fields) => tell("error", message, fields),
  },
});

function tell(level: string, message: string, fields: unknown): void {
  if (message === "connected") journal.write("connected");
  if (message.endsWith("; reconnecting")) journal.write("disconnected");
  if (message.startsWith("the lease expired")) journal.write("lease_lost");
  console.error(new Date().toISOString(), level, message, JSON.stringify(fields) ?? "");
}

onParentExit(() => process.exit(1));
process.on("SIGTERM", () => void worker.drain());
await worker.start();
process.send?.("connected");
await worker.closed;
process.disconnect?.();
