/** The batches that a worker declares for its tasks. */
import { ITEMS_MAX, ITEM_WAIT_MS_MAX } from "@baton/sdk/internal";

import type { SpecProblem } from "../../../base/names.ts";
import { checkInteger } from "../../jobs/domain/check-options.ts";
import { checkLimitTemplate } from "../../limits/domain/job-limit.ts";
import type { TaskBatch, TaskDefinition } from "../../queues/domain/task-view.ts";

/** The most items that one worker runs at a time. It names all of them in one message when it reconnects. */
export const WORKER_ITEMS_MAX = 100_000;

/** The batch settings of a worker, by task name. */
export type Declarations = ReadonlyMap<string, TaskBatch>;

export const NO_DECLARATIONS: Declarations = new Map();

export function declarationsOf(tasks: readonly TaskDefinition[]): Declarations {
  return new Map(tasks.flatMap(({ name, batch }) => (batch ? [[name, batch]] : [])));
}

/** Validates the batch that a task declares. @param slots the worker's slots plus its prefetch */
export function checkBatch(
  { name, batch }: TaskDefinition,
  slots: number,
): SpecProblem | undefined {
  if (batch === undefined) return undefined;
  const task = `task ${JSON.stringify(name)}`;
  const problem =
    checkInteger("batch.size", batch.size, { min: 1, max: ITEMS_MAX }) ??
    checkInteger("batch.waitMs", batch.waitMs, { min: 0, max: ITEM_WAIT_MS_MAX }) ??
    checkKey(batch.key);
  if (problem !== undefined) return { ...problem, message: `${task}: ${problem.message}` };
  if (slots * batch.size <= WORKER_ITEMS_MAX) return undefined;
  return {
    field: "slots",
    message:
      `${task}: a worker holds at most ${WORKER_ITEMS_MAX} items, got ${slots} slots for batches of ${batch.size}. ` +
      `Lower the size, or give the worker slots: ${Math.floor(WORKER_ITEMS_MAX / batch.size)}`,
  };
}

function checkKey(key: string | undefined): SpecProblem | undefined {
  if (key === undefined) return undefined;
  const message = key.includes("${")
    ? checkLimitTemplate("batch.key", key)?.message
    : `batch.key ${JSON.stringify(key)} is the same for all jobs`;
  if (message === undefined) return undefined;
  return { field: "batch.key", message: `${message}; write it like key: "\${input.tenant}"` };
}
