/** What a batch task declares, and what its handler gets. See docs/batches.md. */
import { BatonError } from "../base/errors.ts";
import { ITEM_WAIT_MS_MAX, ITEMS_MAX } from "../base/limits.ts";
import { shown } from "../base/shown.ts";
import type { HandlerContext, TaskLog } from "../jobs/context.ts";
import { readOptions } from "../time/time-options.ts";
import { messageOf } from "../worker/job-error.ts";
import type { BatchSettings } from "./settings.ts";

/** One job of a batch. It needs exactly one outcome, or its attempt fails. */
export interface BatchItem<Input = unknown, Output = unknown> extends HandlerContext {
  readonly input: Input;
  readonly hasOutcome: boolean;
  /** Call it once the effect is committed: it counts even if the handler throws later. */
  readonly succeed: (
    ...result: undefined extends Output ? [result?: Output] : [result: Output]
  ) => void;
  /** Ends the attempt like that of a single job whose handler throws this. */
  readonly fail: (error: unknown) => void;
}

export interface BatchContext {
  /** Aborted once the signals of all items are. */
  readonly signal: AbortSignal;
  /** Writes to the log of every item. */
  readonly log: TaskLog;
  /** A heartbeat for every item. */
  readonly heartbeat: () => void;
}

/** Must call `succeed` or `fail` on each item. It cannot return the results instead. */
export type BatchHandler<Input = unknown, Output = unknown> = (
  items: BatchItem<Input, Output>[],
  ctx: BatchContext,
) => unknown;

/** The server checks the template. @throws BatonError invalid_argument */
export function readBatch(task: string, given: BatchSettings): BatchSettings {
  try {
    const { size, waitMs = 0, key } = readOptions(given, ["size", "waitMs", "key"]);
    checkRange("size", size, 1, ITEMS_MAX);
    checkRange("waitMs", waitMs, 0, ITEM_WAIT_MS_MAX);
    if (key !== undefined && typeof key !== "string")
      throw new TypeError(`key must be a template, got ${shown(key)}`);
    return { size, waitMs, key };
  } catch (error) {
    throw new BatonError(
      "invalid_argument",
      `batch of task "${task}": ${messageOf(error)}; write it like batch: { size: 100, wait: "1s", key: "\${input.tenant}" }`,
      { option: "batch" },
    );
  }
}

function checkRange(name: string, value: number, least: number, most: number): void {
  if (Number.isInteger(value) && value >= least && value <= most) return;
  throw new RangeError(
    `${name} must be a whole number from ${least} to ${most}, got ${shown(value)}`,
  );
}
