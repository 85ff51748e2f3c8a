/** Joins a function's code with the input and the history of a run. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import type { TaskLog } from "../jobs/context.ts";
import { stringifyValue, type LargeIntegers } from "../values/large-integers.ts";
import { FACTS, type ContextFacts } from "./context-facts.ts";
import type { Changes } from "./core/cursor.ts";
import type { History } from "./core/history.ts";
import { DurableProgram } from "./durable-program.ts";
import { makeContext } from "./make-context.ts";
import { currentScope } from "./program.ts";
import type { FunctionBody, ProgramOptions } from "./program.ts";
import { fixInput } from "./run-input.ts";
import type { WorkflowContext } from "./workflow-context.ts";

export interface DurableFunction extends Changes {
  readonly name: string;
  readonly schema: StandardSchemaV1 | undefined;
  readonly largeIntegers?: LargeIntegers;
  run(this: void, input: unknown, ctx: WorkflowContext<unknown>): unknown;
}

export interface RunStart {
  readonly id: string;
  readonly generation: number;
  readonly input: unknown;
}

export interface OpenOptions extends Omit<ProgramOptions, "keyPrefix"> {
  readonly logOf?: (() => TaskLog) | undefined;
}

/** @throws Fatal the input is invalid */
export async function openProgram(
  code: DurableFunction,
  { id, generation, input: given }: RunStart,
  history: History,
  open: OpenOptions,
): Promise<DurableProgram> {
  const options = { ...open, keyPrefix: `${id}:${generation}` };
  // The input is kept as text, because the function may mutate it, and each replay needs the original.
  const { name: workflow, schema, largeIntegers } = code;
  const input = { workflow, schema, largeIntegers, text: stringifyValue(given ?? null) };
  history.bytes += input.text.length;
  const read = await fixInput(history, input);
  const body: FunctionBody = {
    identity: code,
    largeIntegers,
    renamed: code.renamed,
    removed: code.removed,
    async run(steps) {
      const value = read(steps);
      const context = makeContext(steps, { id, generation }, open.logOf, code.name);
      const facts: ContextFacts = { replay: steps.replay, resultChecks: [] };
      Reflect.set(context, FACTS, facts);
      const own: unknown = value instanceof Promise ? await value : value;
      const result = await currentScope.run({ facts }, () => code.run(own, context));
      for (const check of facts.resultChecks) check(result);
      return result;
    },
  };
  return new DurableProgram(history, body, options);
}
