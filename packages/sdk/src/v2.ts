/** `@baton/sdk/v2`: all of `@baton/sdk`, with the current defaults. See docs/defaults.md. */
/* oxlint-disable no-restricted-imports -- this entry is another version of index.ts */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import { DEFAULTS, versioned } from "./base/defaults.ts";
import * as original from "./index.ts";

export * from "./index.ts";

/** Makes a client, which connects with its first call. */
export const createClient: typeof original.createClient = versioned(
  DEFAULTS.v2,
  original.createClient,
);

/** Makes a worker, which connects with `start` or `run`. Each task keeps the defaults of its own import. */
export const createWorker: typeof original.createWorker = versioned(
  DEFAULTS.v2,
  original.createWorker,
);

/** Defines a task. */
export const task: typeof original.task = versioned(DEFAULTS.v2, original.task);

/** Defines a durable function. See docs/functions.md. */
export const durable: typeof original.durable = versioned(DEFAULTS.v2, original.durable);

/** Defines a workflow as a graph of steps. For a workflow that is ordinary code, use {@link durable}. */
export const workflow: {
  <Schema extends StandardSchemaV1, Output = unknown>(
    options: original.SchemaWorkflowOptions<Schema, Output>,
  ): original.Workflow<StandardSchemaV1.InferInput<Schema>, Output>;
  <Input = unknown, Output = unknown>(
    options: original.PlainWorkflowOptions<Input, Output>,
  ): original.Workflow<Input, Output>;
} = versioned(DEFAULTS.v2, original.workflow);
