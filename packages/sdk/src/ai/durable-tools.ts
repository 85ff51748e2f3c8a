/**
 * Tools whose calls are steps. The library catches whatever `execute` throws, and shows it to the model. A stop must not end there, so
 * `execute` returns it, and `toModelOutput`, which the library calls outside of that catch, throws it.
 */
import { AsyncLocalStorage } from "node:async_hooks";

import type { InferToolInput, InferToolOutput, Tool, ToolExecutionOptions, ToolSet } from "ai";

import { refuse } from "../base/errors.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { StepFailed } from "../functions/step-failed.ts";
import { trusted } from "../base/trusted.ts";
import type {
  FunctionApprovalOptions,
  FunctionStepOptions,
  StepContext,
  WorkflowContext,
} from "../functions/workflow-context.ts";
import type { AgentStream } from "./agent-chunk.ts";
import { guardApproval } from "./durable-approval.ts";
import { describeToolCall, isReported } from "./gen-ai.ts";
import { freeName, pastOf } from "./past-rounds.ts";
import { toolStepName } from "./step-names.ts";
import { NOT_RUN, noteDoubt } from "./true-prompt.ts";
import { wireError } from "../worker/job-error.ts";
import { fromTagged, toTagged } from "../base/tagged-json.ts";
import { askApproval, originalOf } from "./tool-approval.ts";

export interface ToolStepOptions<Output = unknown> extends FunctionStepOptions<Output> {
  /** Waits for `ctx.approval` first. The model is told of a rejection or a timeout. @default the tool's `needsApproval` */
  readonly approval?: boolean | FunctionApprovalOptions | undefined;
  /** Runs `execute` as code of the function instead of as a step, so that it can use `ctx`, or be another agent. @default false */
  readonly inline?: boolean | undefined;
  /** The tool has no effect, so a failed call is retried. Without this, `idempotent` or `maxAttempts`, a call runs at most once. @default false */
  readonly readOnly?: boolean | undefined;
}

type OptionsOf<Input, Output> =
  | ToolStepOptions<Output>
  | ((input: Input) => ToolStepOptions<Output>);

export interface DurableToolsOptions<Tools extends ToolSet> {
  /** Gets an `AgentChunk` when an approval is requested, and when it is decided. */
  readonly stream?: AgentStream | undefined;
  /** By tool: the options of its steps, or a function of its input that returns them. */
  readonly steps?:
    | {
        readonly [Name in keyof Tools]?: OptionsOf<
          InferToolInput<Extract<Tools[Name], Tool>>,
          InferToolOutput<Extract<Tools[Name], Tool>>
        >;
      }
    | undefined;
}

type Call = ToolExecutionOptions<unknown>;
type Compensation = ToolStepOptions["compensate"];

/** Fewer than other steps get, because a person waits for the agent's answer. */
const TOOL_ATTEMPTS = 3;

interface PlainTool {
  readonly execute?: (input: unknown, call: Call) => unknown;
  readonly needsApproval?: boolean | ((input: unknown, call: Call) => PromiseLike<boolean>);
  readonly onInputAvailable?: (call: { readonly input: unknown }) => unknown;
  readonly toModelOutput?: (result: { readonly output: unknown }) => unknown;
}

/** Wraps an error that `execute` returns instead of throwing, so that the AI SDK does not catch it. */
class Interruption {
  readonly error: unknown;

  constructor(error: unknown) {
    this.error = error;
  }
}

/** With these codes, the tool has taken effect, and only its result is lost. They are hidden from the model, which would call it again. */
const LOST_RESULT_CODES = ["invalid_result", "payload_too_large"];

const runningStep = new AsyncLocalStorage<StepContext>();
/**
 * The interruption of each response, keyed by the `messages` that its calls share. With `toolCallConcurrency`, the AI SDK still starts the
 * queued calls, which must not run.
 */
const interruptions = new WeakMap<object, Interruption>();

/** The step of the tool that is running, with its `idempotencyKey`. @throws BatonError invalid_argument: there is none */
export function toolStep(): StepContext {
  return (
    runningStep.getStore() ??
    refuse("toolStep() works only in a tool that durableTools() or durableChat() runs as a step")
  );
}

/**
 * Wraps tools, so that each call is a step with the name of the tool and the id of the call. Tools without `execute` stay as they are.
 *
 * @example durableTools(ctx, { refund }, { steps: { refund: ({ amount }) => ({ approval: amount > 50 }) } })
 * @throws BatonError invalid_argument: `steps` names something that is no tool with `execute`
 */
export function durableTools<Tools extends ToolSet>(
  ctx: WorkflowContext,
  tools: Tools,
  options: DurableToolsOptions<NoInfer<Tools>> = {},
): Tools {
  checkOptionNames(options, ["stream", "steps"]);
  const own = Object.entries<PlainTool>(trusted(tools)).filter(([, tool]) => tool.execute);
  const steps = new Map(Object.entries<OptionsOf<unknown, unknown>>(trusted(options.steps ?? {})));
  checkOptionNames(
    options.steps ?? {},
    own.map(([name]) => name),
  );
  const wrapped = own.map(
    ([name, tool]) =>
      [name, durableTool(ctx, name, tool, steps.get(name), options.stream)] as const,
  );
  return { ...tools, ...Object.fromEntries(wrapped) };
}

function durableTool(
  ctx: WorkflowContext,
  toolName: string,
  tool: PlainTool,
  options: OptionsOf<unknown, unknown> | undefined,
  stream: AgentStream | undefined,
): PlainTool {
  /** @returns a failure that the model is told of, or the output @throws what the function must see */
  async function run(input: unknown, call: Call): Promise<StepFailed | { output: unknown }> {
    const { toolCallId } = call;
    const given: ToolStepOptions = (typeof options === "function" ? options(input) : options) ?? {};
    const {
      approval = tool.needsApproval,
      inline = false,
      readOnly = false,
      ...stepOptions
    } = given;
    const { compensate, maxAttempts = 1 } = stepOptions;
    // A step with a compensation has this default already.
    const isAtMostOnce = !readOnly && maxAttempts === 1 && compensate === undefined;
    const idempotent = stepOptions.idempotent ?? (isAtMostOnce ? false : undefined);
    if (inline) checkOptionNames(given, ["approval", "inline"]);
    const hasOtherSpan = isReported("execute_tool");
    const { steps: past, isOver = false } = pastOf(ctx)?.fateOf(toolName, toolCallId, "run") ?? {};
    const [wasAsked, hasRun] = [past?.has("approve"), past?.has("")];
    if (!inline && wasAsked !== true && hasRun !== true && isOver)
      return new StepFailed(toolName, wireError("Error", NOT_RUN), true);
    const name = freeName(ctx, toolStepName(toolName, toolCallId));
    const isSettled = hasRun === true || isOver;
    if (
      wasAsked === true ||
      (!isSettled && (typeof approval === "function" ? await approval(input, call) : approval))
    ) {
      const request = typeof approval === "object" ? approval : {};
      const refusal = await askApproval(
        ctx,
        `approve ${name}`,
        { toolName, toolCallId, input },
        request,
        stream,
      );
      if (refusal !== undefined) return refusal;
    }
    try {
      if (inline) return { output: await outputOf(tool, input, call) };
      const recorded: unknown = await ctx.step<unknown>(
        name,
        (step) => {
          if (!hasOtherSpan) describeToolCall(toolName, toolCallId);
          return attempt(tool, input, call, step);
        },
        {
          ...(compensate === undefined && { maxAttempts: TOOL_ATTEMPTS }),
          ...stepOptions,
          idempotent,
          compensate: withOutput(compensate),
        },
      );
      return { output: fromTagged(recorded) };
    } catch (error) {
      if (!(error instanceof StepFailed) || LOST_RESULT_CODES.includes(error.code)) throw error;
      if ((idempotent ?? compensate) !== undefined) noteDoubt(ctx, toolCallId, error);
      return error;
    }
  }

  return {
    ...tool,
    needsApproval: false,
    onInputAvailable(call) {
      guardApproval(ctx, call.input);
      return tool.onInputAvailable?.(call);
    },
    async execute(input, call) {
      const ending =
        interruptions.get(call.messages) ??
        (await run(input, call).catch((error: unknown) => new Interruption(error)));
      if (ending instanceof StepFailed) throw originalOf(ending);
      if (!(ending instanceof Interruption)) return ending.output;
      interruptions.set(call.messages, ending);
      return ending;
    },
    toModelOutput(result) {
      const { output } = result;
      if (output instanceof Interruption) throw output.error;
      if (tool.toModelOutput) return tool.toModelOutput(result);
      // The library's default.
      const value: unknown = JSON.parse(JSON.stringify(output) ?? "null");
      return { type: typeof output === "string" ? "text" : "json", value };
    },
  };
}

/** Runs a tool in its step. @param onPreliminary gets each value of a tool that yields several */
export function runAsTool(
  step: StepContext,
  tool: PlainTool,
  input: unknown,
  call: Call,
  onPreliminary?: (value: unknown) => Promise<void>,
): Promise<unknown> {
  return runningStep.run(step, () => outputOf(tool, input, call, onPreliminary));
}

async function attempt(
  tool: PlainTool,
  input: unknown,
  call: Call,
  step: StepContext,
): Promise<unknown> {
  const abortSignal = AbortSignal.any([step.signal, call.abortSignal ?? step.signal]);
  const output = await runAsTool(step, tool, input, { ...call, abortSignal });
  try {
    return toTagged(output);
  } catch {
    // The output is not serialisable, so the step fails with `invalid_result`. Throwing here would retry the step, and repeat the effect.
    return output;
  }
}

/** The last value of a tool that yields several. */
async function outputOf(
  tool: PlainTool,
  input: unknown,
  call: Call,
  onPreliminary?: (value: unknown) => Promise<void>,
): Promise<unknown> {
  const result = tool.execute?.(input, call);
  if (!(Symbol.asyncIterator in Object(result))) return result;
  const values: AsyncIterable<unknown> = trusted(result);
  let last: unknown;
  for await (last of values) await onPreliminary?.(last);
  return last;
}

/** Gives a compensation the tool's output in place of its JSON. */
function withOutput(undo: Compensation): Compensation {
  if (typeof undo === "function") return (json, step) => undo(fromTagged(json), step);
  if (undo === undefined || !("input" in undo)) return undo;
  return { ...undo, input: (json) => undo.input(fromTagged(json)) };
}
