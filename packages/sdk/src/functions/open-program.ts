/** Chooses the rules of a run: those under which it has begun, whatever form its code has now. */
import type { StandardSchemaV1 } from "@standard-schema/spec";

import type { TaskLog } from "../jobs/context.ts";
import { FACTS, type ContextFacts } from "./context-facts.ts";
import type { Changes } from "./core/cursor.ts";
import type { History } from "./core/history.ts";
import { DurableProgram } from "./durable-program.ts";
import { makeContext } from "./make-context.ts";
import { currentScope } from "./program.ts";
import type { FunctionBody, Program, ProgramOptions, Steps } from "./program.ts";
import { fixInput } from "./run-input.ts";
import type { WorkflowContext } from "./workflow-context.ts";

export interface DurableFunction extends Changes {
  readonly name: string;
  /** Of the runs that it begins. See `StepRecord`. */
  readonly rules: "durable" | "strict" | "lenient";
  readonly schema: StandardSchemaV1 | undefined;
  run(this: void, input: unknown, ctx: WorkflowContext<unknown>): unknown;
}

export interface RunStart {
  readonly id: string;
  readonly generation: number;
  readonly input: unknown;
}

export interface OpenOptions extends Omit<ProgramOptions, "keyPrefix"> {
  readonly logOf?: (() => TaskLog) | undefined;
  /** Only the older form uses it, see `LegacyOptions`. */
  readonly mismatchDelayMs: number;
}

/** Only runs that have begun with `workflow({ run })` need it. */
export const loadLegacy = () => import("./legacy/open-legacy.ts");

/** @throws Fatal the input is invalid */
export async function openProgram(
  code: DurableFunction,
  { id, generation, input: given }: RunStart,
  history: History,
  open: OpenOptions,
): Promise<Program> {
  const options = { ...open, keyPrefix: `${id}:${generation}` };
  // The function may change its input, and each replay needs the original.
  const input = { workflow: code.name, schema: code.schema, text: JSON.stringify(given ?? null) };
  history.bytes += input.text.length;
  const bodyOf = (read: (steps: Steps) => unknown): FunctionBody => ({
    identity: code,
    renamed: code.renamed,
    removed: code.removed,
    async run(steps) {
      const value = read(steps);
      const context = makeContext(steps, { id, generation }, open.logOf, code.name);
      const facts: ContextFacts = {
        replay: steps.replay,
        isDurable: steps.isDurable,
        resultChecks: [],
      };
      Reflect.set(context, FACTS, facts);
      const own: unknown = value instanceof Promise ? await value : value;
      const result = await currentScope.run({ facts }, () => code.run(own, context));
      for (const check of facts.resultChecks) check(result);
      return result;
    },
  });
  if ((history.hasBegun ? history.rules : code.rules) === "durable")
    return new DurableProgram(history, bodyOf(await fixInput(history, input)), options);
  // Earlier releases have recorded no rules. Code in the new form is written for strict stops.
  const isStrict = (code.rules === "durable" ? history.rules : code.rules) !== "lenient";
  return (await loadLegacy()).openLegacy(code, history, { ...options, input, bodyOf, isStrict });
}
