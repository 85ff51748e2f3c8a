/** What the workers of `baton torture` load with `--tasks`. */
import { tmpdir } from "node:os";

import { task } from "@baton/sdk";

import { orderFunction, transferTask } from "./effects/bank-files.ts";
import { JournalWriter } from "./journal.ts";
import { lawCode } from "./laws/handlers.ts";
import { LIMITED_TASK, PAUSED_TASK, PERMITS, TICK_TASK } from "./load-job.ts";
import { loadTask } from "./load-task.ts";
import { modelTask } from "./model-task.ts";

const directory = process.env["BATON_TORTURE_JOURNALS"] ?? tmpdir();
const journal = new JournalWriter(directory);

export const torture = loadTask(journal);
export const limited = loadTask(journal, {
  name: LIMITED_TASK,
  limits: [{ name: LIMITED_TASK, key: "${input.limitKey}", count: PERMITS }],
});
export const model = modelTask(journal, directory);
export const tick = task({ name: TICK_TASK, run: () => undefined });
export const paused = loadTask(journal, { name: PAUSED_TASK, queue: PAUSED_TASK });
export const transfer = transferTask(directory);
export const order = orderFunction(directory);
export const { tasks, workflows } = lawCode({ directory });
