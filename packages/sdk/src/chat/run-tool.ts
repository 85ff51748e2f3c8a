/** The code of the steps that run a tool. They get the input that was recorded, and so the one that was approved. */
import { isDeepStrictEqual } from "node:util";

import { asSchema, type ModelMessage, type ToolSet } from "ai";

import { runAsTool } from "../ai/durable-tools.ts";
import { describeToolCall } from "../ai/gen-ai.ts";
import { memberAt } from "../base/member-at.ts";
import { fromTagged, toTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import type { FunctionStepOptions, StepContext } from "../functions/workflow-context.ts";
import { controlOf } from "../jobs/control-errors.ts";
import { isFatal, type FatalErrors } from "../jobs/fatal-errors.ts";
import { messageOf } from "../worker/job-error.ts";
import { unavailableTool } from "./unavailable-tool.ts";
import { toolOf, toolOptionsOf, type ChatAgent, type WithAgent } from "./agent.ts";
import { isTooDeep } from "./commands.ts";
import { schemaHashOf, type CallPlan } from "./plan-calls.ts";
import type { ToolOutput } from "./protocol.ts";
import type { TurnSteps } from "./turn-steps.ts";

export interface ToolResult {
  /** For the model, and for the page. */
  readonly error?: string | undefined;
  readonly isUnrun?: boolean | undefined;
  readonly output?: unknown;
  /** Tagged, from `toModelOutput`. */
  readonly forModel?: unknown;
}

export interface Call {
  readonly plan: CallPlan;
  readonly steps: TurnSteps;
  readonly withAgent: WithAgent;
  /** The prompt of the response that has made it. */
  readonly messages: () => ModelMessage[];
}

const OUTPUT_CHARACTERS_MAX = 8 * 1024 * 1024;
const PREPARE_RETRY_MS = 1_000;
const CHANGED = "The tool has changed since this call";

export function runTool(call: Call): {
  readonly code: (step: StepContext) => Promise<ToolResult>;
  readonly options: FunctionStepOptions<unknown>;
} {
  const { plan, steps } = call;
  const { toolName, toolCallId, pageId, idempotent = false, readOnly = false } = plan;
  let fatal: FatalErrors | undefined;
  const run = async (step: StepContext, agent: ChatAgent): Promise<ToolResult> => {
    const { tool, input } = (await resolve(agent, plan)) ?? {};
    // An earlier attempt of an idempotent call may have had the effect.
    if (tool === undefined && idempotent)
      throw Object.assign(new Error(`${CHANGED}.`), { name: "thrown" });
    if (tool === undefined) return { error: `${CHANGED}, which was not run.`, isUnrun: true };
    if (steps.signal.aborted && !idempotent)
      return { error: "The call was stopped before it began.", isUnrun: true };
    ({ fatal } = toolOptionsOf(agent, toolName, input));
    const abortSignal = AbortSignal.any([step.signal, ...(idempotent ? [] : [steps.signal])]);
    const context: unknown = Reflect.get(agent.toolsContext ?? {}, toolName);
    const options = { toolCallId, messages: call.messages(), abortSignal, context };
    const show = (value: unknown): Promise<void> =>
      steps.write(step, [
        {
          type: "tool-output-available",
          toolCallId: pageId,
          output: value ?? null,
          preliminary: true,
        },
      ]);
    describeToolCall(toolName, toolCallId);
    try {
      return await resultOf(
        tool,
        plan,
        input,
        await runAsTool(step, trusted(tool), input, options, show),
      );
    } catch (error) {
      if (abortSignal.aborted)
        throw Object.assign(new Error(messageOf(error)), { name: "timed_out" });
      if (error instanceof Error) throw error;
      const text =
        typeof error === "string" ? error : (JSON.stringify(error ?? undefined) ?? "unknown error");
      throw Object.assign(new Error(text), { name: "thrown" });
    }
  };
  return {
    async code(step) {
      let isPrepared = false;
      try {
        return await call.withAgent(step, (agent) => ((isPrepared = true), run(step, agent)));
      } catch (error) {
        // The tool has not begun, so another attempt is safe.
        if (isPrepared || controlOf(error) !== undefined) throw error;
        throw unavailableTool(PREPARE_RETRY_MS * step.attempt, error);
      }
    },
    options: {
      ...plan.options,
      idempotent: idempotent || readOnly,
      fatal: (error) => isFatal(error, fatal),
    },
  };
}

/** Checks a call again after its approval, as the AI SDK does: a deployment may have changed the tool, or its rule may deny the call. */
export function checkTool(step: StepContext, call: Call): Promise<ToolResult> {
  const { plan } = call;
  return call.withAgent(step, async (agent) => {
    if (plan.runsIn === "worker" && (await resolve(agent, plan)) === undefined)
      return { error: `${CHANGED}, which was not run.` };
    const status = await approvalStatusOf(agent, call);
    const isDenied = (memberAt(status, "type") ?? status) === "denied";
    return isDenied
      ? { error: "A rule has denied the call since its approval was requested." }
      : {};
  });
}

function approvalStatusOf({ toolApproval, tools, toolsContext }: ChatAgent, call: Call): unknown {
  const { toolCallId, toolName } = call.plan;
  const [input, shared] = [
    fromTagged(call.plan.input),
    { messages: call.messages(), runtimeContext: {} },
  ];
  const toolCall = { type: "tool-call", toolCallId, toolName, input };
  if (typeof toolApproval === "function")
    return toolApproval(trusted({ ...shared, toolCall, tools, toolsContext: toolsContext ?? {} }));
  const rule = memberAt(toolApproval, toolName);
  const options = { ...shared, toolCallId, toolContext: memberAt(toolsContext, toolName) };
  return typeof rule === "function" ? Reflect.apply(rule, undefined, [input, options]) : rule;
}

/** Validates the output of a tool that runs in the page, because a page can send anything. */
export function acceptOutput(
  step: StepContext,
  { plan, withAgent }: Call,
  given: ToolOutput,
): Promise<ToolResult> {
  return withAgent(step, async (agent) => {
    if (given.errorText !== undefined) return { error: given.errorText };
    const tool = toolOf(agent, plan.toolName);
    const checked =
      tool?.outputSchema && (await asSchema(tool.outputSchema).validate?.(given.output));
    if (checked?.success === false)
      return { error: `The page has given an invalid result: ${checked.error.message}` };
    return resultOf(tool, plan, fromTagged(plan.input), given.output);
  });
}

/** @returns undefined if the tool is gone, or would now read the call as another input */
async function resolve(
  agent: ChatAgent,
  plan: CallPlan,
): Promise<{ readonly tool: ToolSet[string]; readonly input: unknown } | undefined> {
  const tool = toolOf(agent, plan.toolName);
  if (tool?.execute === undefined) return undefined;
  const read = async (): Promise<
    { readonly value: unknown; readonly json: unknown } | undefined
  > => {
    const value: unknown = structuredClone(plan.rawInput);
    const result = (await asSchema(tool.inputSchema).validate?.(value)) ?? { success: true, value };
    return result.success
      ? { value: result.value, json: JSON.parse(JSON.stringify(toTagged(result.value ?? null))) }
      : undefined;
  };
  const now = await read();
  if (now !== undefined && isDeepStrictEqual(now.json, plan.input))
    return { tool, input: now.value };
  if (plan.schemaHash !== (await schemaHashOf(tool))) return undefined;
  // The input was repaired, or its schema computes a part of it.
  const isSame =
    now === undefined || isOnlyComputed(plan.rawInput, plan.input, now.json, (await read())?.json);
  return isSame ? { tool, input: fromTagged(plan.input) } : undefined;
}

/** Whether two readings of an input differ only in defaults, and in values that a third reading changes again. */
function isOnlyComputed(raw: unknown, was: unknown, is: unknown, again: unknown): boolean {
  if (raw === undefined || isDeepStrictEqual(was, is)) return true;
  const all = [raw, was, is, again];
  if (!all.every((one) => typeof one === "object" && one !== null))
    return !isDeepStrictEqual(is, again);
  return [was, is]
    .flatMap((one) => Object.keys(one ?? {}))
    .every((key) => {
      const [own, ...readings] = all.map((one): unknown => Reflect.get(one, key));
      return isOnlyComputed(own, readings[0], readings[1], readings[2]);
    });
}

/** Converts a tool's output to its result. Never throws, because a retry of the step would repeat the tool's effect. */
async function resultOf(
  tool: ToolSet[string] | undefined,
  { toolCallId }: CallPlan,
  input: unknown,
  output: unknown,
): Promise<ToolResult> {
  try {
    const json = JSON.stringify(output) ?? "null";
    const forModel = toTagged(await tool?.toModelOutput?.(trusted({ toolCallId, input, output })));
    const result: ToolResult = { output: JSON.parse(json), forModel };
    if (JSON.stringify(result).length > OUTPUT_CHARACTERS_MAX || isTooDeep(result))
      throw new Error("It is too large.");
    return result;
  } catch (error) {
    return { error: `The tool has run, but its result cannot be stored: ${messageOf(error)}` };
  }
}
