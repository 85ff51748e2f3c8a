/** Definitions of the tasks that are polled: each poll needs its own, which seldom changes. */
import type { Operations } from "../../app/operations.ts";
import { isJsonObject } from "../../base/json/exact-json.ts";
import { shownTaskDef } from "./domain/shown-definition.ts";

export interface PolledDefinition {
  /** How long a worker may say nothing; 0: for ever. */
  readonly silenceMs: number;
  /** How long a task may take from its first poll; 0: for ever. */
  readonly timeoutMs: number;
  /** As Conductor shows it. */
  readonly shown: object;
  /** Input of each task that its workflow does not give. */
  readonly inputTemplate: object;
}

interface Reading {
  readonly read: Promise<PolledDefinition>;
  readonly atMs: number;
}

const AGE_MS_MAX = 5_000;

export class PolledDefinitions {
  readonly #known = new WeakMap<Operations, Map<string, Reading>>();

  /** @throws AppError task_not_found */
  find(operations: Operations, task: string): Promise<PolledDefinition> {
    const own = this.#known.get(operations) ?? new Map<string, Reading>();
    this.#known.set(operations, own);
    const found = own.get(task);
    if (found !== undefined && performance.now() - found.atMs < AGE_MS_MAX) return found.read;
    const read = readDefinition(operations, task);
    own.set(task, { read, atMs: performance.now() });
    read.catch(() => own.delete(task));
    return read;
  }
}

async function readDefinition(operations: Operations, task: string): Promise<PolledDefinition> {
  const {
    heartbeatTimeoutMs: silenceMs = 0,
    attemptTimeoutMs: timeoutMs = 0,
    origin,
  } = await operations.taskGet(task);
  const shown = shownTaskDef(origin ?? { name: task });
  const inputTemplate = "inputTemplate" in shown ? shown.inputTemplate : undefined;
  return {
    silenceMs,
    timeoutMs,
    shown,
    inputTemplate: isJsonObject(inputTemplate) ? inputTemplate : {},
  };
}
