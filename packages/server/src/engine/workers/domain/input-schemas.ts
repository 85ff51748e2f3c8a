/**
 * Reads the input schemas, as JSON text, from a worker's hello, and derives hidden labels from them. During a deployment, a job whose input
 * one version refuses can then require the label of a version that accepts it.
 */
import { hashText } from "../../../base/hash-text.ts";
import { AppError } from "../../../base/errors.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import {
  OLDER_INPUTS_LABEL,
  SCHEMAS_LABEL,
  type Labels,
} from "../../jobs/domain/worker-selector.ts";
import type { WorkerHello } from "./worker-hello.ts";

/** The error code of a job that waits for another version, because a worker's JSON Schema refuses its input. */
export const SCHEMA_MISMATCH = "schema_mismatch";
/** The error code of a job that waits for another version, because a worker's validator has refused its input. */
export const VALIDATOR_MISMATCH = "validator_mismatch";

/** A worker's input schemas, by task. A function has the schema of its workflow, and a task that takes any input is absent. */
export function inputSchemasOf({ tasks, manifest }: WorkerHello): ReadonlyMap<string, string> {
  const names = new Set(tasks.map(({ name }) => name));
  const schemas = new Map<string, string>();
  for (const { name, inputSchema } of tasks)
    if (inputSchema !== undefined && !name.startsWith(FUNCTION_TASK_PREFIX))
      schemas.set(name, inputSchema);
  // A function's schema is in the manifest's declaration of its workflow, whose `target` is the name of the function's task. `names.has`
  // leaves out the workflows whose jobs this worker does not run, such as graphs. `read` parses the declaration.
  for (const { kind, target, read } of manifest?.declarations ?? []) {
    try {
      const schema = kind === "workflow" && names.has(target) ? schemaIn(read()) : undefined;
      if (schema !== undefined) schemas.set(target, schema);
    } catch (error) {
      // An unreadable declaration only has no schema here. The worker gets its error among the refusals of its manifest.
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
    ...(manifest !== undefined && { [OLDER_INPUTS_LABEL]: "true" }),
  };
}

/** The input schema of a declaration, as JSON text. @param declared a manifest's declaration of a task or a workflow */
export function schemaIn(declared: unknown): string | undefined {
  const own = memberOf(declared, "inputSchema");
  if (typeof own === "string") return own;
  const ofWorkflow = memberOf(memberOf(declared, "definition"), "inputSchema");
  return ofWorkflow === undefined ? undefined : JSON.stringify(ofWorkflow);
}

export function memberOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
}
