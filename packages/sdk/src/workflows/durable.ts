import type { StandardSchemaV1 } from "@standard-schema/spec";

import { jsonText } from "../base/json-text.ts";
import type { JsonOf } from "../base/json-type.ts";
import {
  defineFunction,
  type DurableOptions,
  type LooseFunctionOptions,
  type SchemaDurableOptions,
} from "../functions/define-function.ts";
import type { Workflow } from "./typed-workflow.ts";
import { workflowOf } from "./workflow-builder.ts";

/**
 * Defines a durable function: ordinary code that survives crashes and deployments, because the results of its steps are recorded.
 * See docs/functions.md.
 *
 * @example
 * export const order = durable({
 *   name: "order",
 *   input: z.object({ id: z.string(), express: z.boolean() }),
 *   async run({ id, express }, ctx) {
 *     await ctx.step("charge", ({ idempotencyKey }) => charge(id, idempotencyKey));
 *     if (!express) await ctx.sleep("hold", "3d");
 *     return ctx.call("ship", ship, { id });
 *   },
 * });
 * @throws BatonError invalid_argument: an unknown option, or a bad name
 */
export function durable<Schema extends StandardSchemaV1, Output>(
  options: SchemaDurableOptions<Schema, Output>,
): Workflow<StandardSchemaV1.InferInput<Schema>, JsonOf<Output>>;
export function durable<Input = unknown, Output = unknown>(
  options: DurableOptions<Input, Output>,
): Workflow<Input, JsonOf<Output>>;
export function durable(options: LooseFunctionOptions): Workflow {
  const { definition, extras } = defineFunction(options);
  return workflowOf(jsonText("workflow", definition), extras);
}
