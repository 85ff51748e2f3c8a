/** Workflows as REST takes them. */
import { Type } from "@fastify/type-provider-typebox";
import { optional } from "../../base/schema.ts";
import { NotifyNames } from "./channels.ts";
import { closed } from "./route.ts";

/** A member of each request that starts a run. */
export const isValidated = optional(
  Type.Boolean({ description: "Set by SDKs: the caller has run the validator of the input." }),
);

/** Steps are checked by the operation, which tells everything that is wrong with them at once. */
export const WorkflowBody = closed({
  name: optional(Type.String({ description: "Must equal the name in the path." })),
  description: optional(Type.String()),
  inputSchema: Type.Optional(Type.Unknown({ description: "JSON Schema of the input." })),
  needsValidator: optional(
    Type.Boolean({ description: "Set by SDKs: only a start with isValidated is accepted." }),
  ),
  variables: Type.Optional(Type.Unknown({ description: "Initial values, by name." })),
  steps: Type.Unknown({ description: "By name. See docs/workflows.md." }),
  function: Type.Optional(
    Type.Unknown({ description: "Set by SDKs: the job that runs a durable function." }),
  ),
  finally: Type.Optional(
    Type.Unknown({
      description: "Cleanup steps that run last, also after a failure or cancellation.",
    }),
  ),
  output: Type.Optional(Type.Unknown({ description: "Default: the output of the last step." })),
  timeoutMs: optional(Type.Integer({ description: "Run timeout in milliseconds." })),
  notify: NotifyNames,
  pin: optional(
    Type.Boolean({ description: "Of a function: a run stays on the code version that began it." }),
  ),
  cancelOn: Type.Optional(
    Type.Unknown({
      description: "App events that cancel its runs: a list of { event, key, runKey, filter }.",
    }),
  ),
  signalOn: Type.Optional(
    Type.Unknown({ description: "App events that signal its runs: the same with signal." }),
  ),
  failFast: optional(Type.Boolean({ description: "The first failure stops all other steps." })),
  limit: Type.Optional(
    Type.Unknown({
      description:
        "At most `count` of its runs run at the same time; with a `key`, such as `${input.customer}`, at most `count` for each value. " +
        "`whenFull` says what happens to others.",
    }),
  ),
  onFailure: optional(Type.String({ description: "The workflow that runs after a failure." })),
});
