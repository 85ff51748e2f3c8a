/** What the user of `durableChat` gives. Only the code of steps reads it, so it can change at any time. */
import type {
  Experimental_DownloadFunction,
  InferToolInput,
  Instructions,
  LanguageModel,
  LanguageModelCallOptions,
  PrepareStepFunction,
  ProviderMetadata,
  StopCondition,
  TelemetryOptions,
  Tool,
  ToolApprovalConfiguration,
  ToolCallRepairFunction,
  ToolChoice,
  ToolSet,
  UIMessage,
} from "ai";

import { refuse } from "../base/errors.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import { trusted } from "../base/trusted.ts";
import type {
  FunctionApprovalOptions,
  FunctionStepOptions,
  StepContext,
} from "../functions/workflow-context.ts";

export interface ChatToolOptions extends Omit<
  FunctionStepOptions<unknown>,
  "compensate" | "idempotent"
> {
  /** The tool takes effect once for each `toolStep().idempotencyKey`, so it is retried, and a stop lets it finish. */
  readonly idempotent?: boolean | undefined;
  /** The tool has no effect, so it is retried, and regenerate and edit forget its calls. */
  readonly readOnly?: boolean | undefined;
  /** Options of the tool's approval, if `toolApproval` or `needsApproval` asks for one. With `approvers`, the page cannot decide. */
  readonly approval?: Omit<FunctionApprovalOptions, "details"> | undefined;
}

/** The settings without a comment are those of `streamText`. */
export interface ChatAgent<Tools extends ToolSet = ToolSet> extends LanguageModelCallOptions {
  readonly model?: LanguageModel;
  readonly instructions?: Instructions;
  readonly tools?: Tools;
  readonly toolChoice?: ToolChoice<NoInfer<Tools>>;
  readonly activeTools?: readonly (keyof NoInfer<Tools>)[];
  readonly toolApproval?: ToolApprovalConfiguration<NoInfer<Tools>, Fields>;
  readonly toolsContext?: Fields;
  readonly repairToolCall?: ToolCallRepairFunction<NoInfer<Tools>>;
  readonly prepareStep?: PrepareStepFunction<NoInfer<Tools>>;
  readonly stopWhen?: StopCondition<NoInfer<Tools>> | readonly StopCondition<NoInfer<Tools>>[];
  readonly providerOptions?: ProviderMetadata;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly telemetry?: TelemetryOptions;
  readonly timeout?: number | ChatTimeouts;
  /** By tool: the options of its steps, or a function of its input that returns them. */
  readonly steps?: ChatSteps<NoInfer<Tools>>;
  /** In place of `experimental_download`. Each link is downloaded once. */
  readonly download?: Experimental_DownloadFunction | undefined;
  /** Whether the page gets the model's reasoning. @default true */
  readonly sendReasoning?: boolean | undefined;
}

type Fields = Record<string, unknown>;
type ChatTimeouts = Partial<
  Readonly<Record<"firstChunkMs" | "chunkMs" | "stepMs" | "totalMs", number>>
>;
type ChatSteps<Tools extends ToolSet> = {
  readonly [Name in keyof Tools]?:
    | ChatToolOptions
    | ((input: InferToolInput<Extract<Tools[Name], Tool>>) => ChatToolOptions);
};

export interface ChatFacts<Context = unknown> {
  readonly runId: string;
  /** As given to `chatToken`. */
  readonly key: string | undefined;
  readonly context: Context;
  /** The message that the turn answers. Its metadata comes from the page. */
  readonly question: UIMessage;
  /** The latest `body` among the requests of the turn. It comes from the page, so validate it. */
  readonly body?: unknown;
}

export interface PreparedAgent extends ChatAgent {
  /** Called when the step has ended. */
  readonly close?: (() => unknown) | undefined;
}

export type Prepare<Context = unknown> = (
  facts: ChatFacts<Context>,
) => PreparedAgent | PromiseLike<PreparedAgent>;

export const AGENT_OPTIONS = optionNames<ChatAgent>({
  ...{ model: true, tools: true, steps: true, download: true, sendReasoning: true },
  ...{ instructions: true, toolChoice: true, activeTools: true, toolApproval: true },
  ...{ toolsContext: true, repairToolCall: true, prepareStep: true, stopWhen: true },
  ...{ providerOptions: true, headers: true, telemetry: true, timeout: true },
  ...{ maxOutputTokens: true, temperature: true, topP: true, topK: true, seed: true },
  ...{ presencePenalty: true, frequencyPenalty: true, stopSequences: true, reasoning: true },
});

/** Gives the code of a step the settings of this moment. */
export type WithAgent = <Result>(
  step: StepContext,
  use: (agent: ChatAgent) => Promise<Result>,
) => Promise<Result>;

export function withAgentOf(
  fixed: ChatAgent,
  prepare: Prepare | undefined,
  facts: ChatFacts,
): WithAgent {
  return async ({ log }, use) => {
    const { close, ...own } = (await prepare?.(facts)) ?? {};
    try {
      checkOptionNames(own, AGENT_OPTIONS);
      const tools = { ...fixed.tools, ...own.tools };
      return await use({ ...fixed, ...own, tools, steps: { ...fixed.steps, ...own.steps } });
    } finally {
      // An error of `close` is only logged, because the step has already taken effect.
      await Promise.resolve()
        .then(close)
        .catch((error: unknown) => log.warn(`close has failed: ${String(error)}`));
    }
  };
}

export function toolOf({ tools = {} }: ChatAgent, name: string): ToolSet[string] | undefined {
  return Object.hasOwn(tools, name) ? tools[name] : undefined;
}

export function toolOptionsOf(
  { steps = {} }: ChatAgent,
  name: string,
  input: unknown,
): ChatToolOptions {
  const given = Object.hasOwn(steps, name) ? steps[name] : undefined;
  const options = (typeof given === "function" ? given(trusted(input)) : given) ?? {};
  if (options instanceof Promise) refuse(`steps.${name} must return its options, not a promise`);
  return options;
}
