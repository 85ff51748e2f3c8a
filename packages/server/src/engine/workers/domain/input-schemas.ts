/** The input schemas of the versions of some code. They are JSON text. */
import { hashText } from "../../../base/hash-text.ts";
import { AppError } from "../../../base/errors.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import {
  OLDER_INPUTS_LABEL,
  SCHEMAS_LABEL,
  type Labels,
} from "../../jobs/domain/worker-selector.ts";
import type { WorkerHello } from "./worker-hello.ts";

/** The error code of a job that waits for another version, because a worker's validator has refused its input. */
export const VALIDATOR_MISMATCH = "validator_mismatch";

/** By task. A function has the schema of its workflow, and a task that takes any input is absent. */
export function inputSchemasOf({ tasks, manifest }: WorkerHello): ReadonlyMap<string, string> {
  const names = new Set(tasks.map(({ name }) => name));
  const schemas = new Map<string, string>();
  for (const { name, inputSchema } of tasks)
    if (inputSchema !== undefined && !name.startsWith(FUNCTION_TASK_PREFIX))
      schemas.set(name, inputSchema);
  for (const { kind, target, read } of manifest?.declarations ?? []) {
    try {
      const schema = kind === "workflow" && names.has(target) ? schemaIn(read()) : undefined;
      if (schema !== undefined) schemas.set(target, schema);
    } catch (error) {
      // The worker is told of that refusal.
      if (!(error instanceof AppError || error instanceof SyntaxError)) throw error;
    }
  }
  return schemas;
}

/** The hidden labels of a worker with these schemas. Versions with equal schemas get different labels, because their validators can differ. */
export function schemaLabels(
  schemas: ReadonlyMap<string, string>,
  { manifest }: WorkerHello,
): Labels {
  const sorted = [...schemas].sort(([one], [other]) => (one < other ? -1 : 1));
  return {
    [SCHEMAS_LABEL]: hashText(JSON.stringify([sorted, manifest?.version, manifest?.codeVersion])),
    ...(manifest?.protectsOlderWork === true && { [OLDER_INPUTS_LABEL]: "true" }),
  };
}

/** @param declared what a manifest has for a task or a workflow */
export function schemaIn(declared: unknown): string | undefined {
  const own = memberOf(declared, "inputSchema");
  if (typeof own === "string") return own;
  const ofWorkflow = memberOf(memberOf(declared, "definition"), "inputSchema");
  return ofWorkflow === undefined ? undefined : JSON.stringify(ofWorkflow);
}

export function memberOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
}
