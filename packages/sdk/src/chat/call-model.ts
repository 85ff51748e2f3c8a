/** The code of a model step: one call of `streamText`, without running its tools. Its result has all that the turn needs to continue. */
import { isStepCount, streamText } from "ai";
import type {
  FinishReason,
  LanguageModelUsage,
  ModelMessage,
  StepResult,
  ToolContent,
  ToolSet,
  UIMessageChunk,
} from "ai";

import { describeModelCall, isReported, reportTokens } from "../ai/gen-ai.ts";
import { mayBlamePrompt, modelError, requireFinished } from "../ai/model-error.ts";
import { Semaphore } from "../base/memory/semaphore.ts";
import { refuse, BatonError } from "../base/errors.ts";
import { HEAP_BYTES } from "../base/memory/heap.ts";
import { parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import { fromTagged, toTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import type { StepContext } from "../functions/workflow-context.ts";
import type { RetryPolicy } from "../gen/options.ts";
import { controlOf, Fatal } from "../jobs/control-errors.ts";
import { retryDelayMs } from "../jobs/retry-delay.ts";
import { messageOf } from "../worker/job-error.ts";
import { toolOf, toolOptionsOf, type ChatAgent, type WithAgent } from "./agent.ts";
import { hashOf, pack, type Conversation, type Notes } from "./conversation.ts";
import { librarySettings, type MutableNotes } from "./library-settings.ts";
import { questionOmission, type Omission } from "./omissions.ts";
import { planCall, type CallPlan } from "./plan-calls.ts";
import { CALLS, piecesOf, type CallEntry } from "./protocol.ts";
import { Response } from "./response.ts";
import type { TurnSteps } from "./turn-steps.ts";

export interface RetryRule {
  readonly maxAttempts: number;
  readonly retry: RetryPolicy | undefined;
}

export interface FinishedCall extends Pick<CallPlan, "toolCallId" | "toolName" | "input"> {
  readonly output: { readonly value: unknown } | undefined;
}

/** What `stopWhen` and `prepareStep` see of an earlier step. */
export interface FinishedStep {
  readonly text?: string;
  readonly usage?: LanguageModelUsage;
  readonly finishReason: FinishReason | undefined;
  readonly calls: readonly FinishedCall[];
}

export interface ModelCall {
  readonly steps: TurnSteps;
  readonly name: string;
  readonly attempt: number;
  /** How often this prompt has been refused. The first refusal may be transient; after each further one, the next omission is tried. */
  readonly refusals: number;
  readonly policy: RetryRule;
  readonly conversation: Conversation;
  /** The messages of this turn so far. */
  readonly messages: readonly ModelMessage[];
  readonly finished: readonly FinishedStep[];
}

export interface ModelOutcome {
  /** `stopWhen` has ended the turn before this call. */
  readonly isOver?: boolean;
  readonly isStopped?: boolean;
  readonly failure?: {
    readonly forPage: string;
    readonly waitMs?: number | undefined;
    /** The wait is for the next omission, which uses no attempt. */
    readonly isRefusal?: boolean;
    /** Only in records of earlier releases, which have dropped the question for it. */
    readonly blamesPrompt?: boolean;
  };
  /** What later prompts leave out. */
  readonly omission?: Omission | undefined;
  /** The model's messages, encoded by `toTagged`. */
  readonly messages?: unknown;
  /** The chunks that were sent to the page. */
  readonly chunks?: readonly UIMessageChunk[];
  readonly calls?: readonly CallPlan[];
  /** The model must be called again. */
  readonly hasMore?: boolean;
  /** The provider has run a tool that may have a side effect. */
  readonly hasEffect?: boolean;
  readonly finishReason?: FinishReason | undefined;
  readonly step?: Pick<FinishedStep, "text" | "usage">;
  readonly notes?: Notes;
}

/** If a retry would wait longer than this, the turn fails. A user would rather try again than watch a longer wait. */
const WAIT_MS_MAX = 120_000;
const STEPS_DEFAULT = 20;
const START_STEP = { type: "start-step" } as const;
/**
 * Memory budget for the parsed prompts of all calls in this process. Pages control their size, and the AI SDK copies each several times.
 */
const PROMPTS_BYTES_MAX = HEAP_BYTES / 4;
const PROMPTS = new Semaphore(PROMPTS_BYTES_MAX, PROMPTS_BYTES_MAX / 64);

export async function callModel(
  step: StepContext,
  withAgent: WithAgent,
  call: ModelCall,
): Promise<ModelOutcome> {
  const attempt = new ModelAttempt(step, call);
  const run = async (): Promise<ModelOutcome> => {
    const omission = call.refusals > 1 ? attempt.omissions[call.refusals - 2] : undefined;
    const past = omission ? call.conversation.copy() : call.conversation;
    const own = omission ? past.omit(omission, call.messages) : call.messages;
    const bytes = past.parsedBytes + parsedBytesOf(pack(own));
    if (bytes > PROMPTS_BYTES_MAX)
      throw new Fatal(
        `Parsed, the conversation would take about ${bytes} bytes. Raise the worker's --max-old-space-size.`,
        { code: "prompt_too_large" },
      );
    const answered = await PROMPTS.during(bytes, () =>
      withAgent(step, (agent) => attempt.run(agent, [...past.messages, ...own])),
    );
    if (omission === undefined || answered.isOver === true) return answered;
    step.log.warn(
      `The model has answered without ${omission.parts.length} parts and ${omission.turns.length} turns, which later prompts leave out too.`,
    );
    return { ...answered, omission };
  };
  const outcome = await run().catch((error: unknown) => attempt.fail(error));
  if (outcome.isOver !== true) await attempt.report();
  return { ...outcome, notes: attempt.notes };
}

class ModelAttempt {
  readonly notes: MutableNotes = {};
  readonly #step: StepContext;
  readonly #call: ModelCall;
  readonly #startedAt = performance.now();
  #entry: Partial<CallEntry> = {};
  #response: Response | undefined;
  #omissions: readonly Omission[] | undefined;
  #isReported = false;

  constructor(step: StepContext, call: ModelCall) {
    [this.#step, this.#call] = [step, call];
  }

  get omissions(): readonly Omission[] {
    return (this.#omissions ??= this.#call.conversation.omissions(this.#call.messages));
  }

  async run(agent: ChatAgent, messages: ModelMessage[]): Promise<ModelOutcome> {
    const { steps, name, attempt, refusals, conversation, finished } = this.#call;
    const { stopWhen = isStepCount(STEPS_DEFAULT), model = refuse("durableChat needs a model") } =
      agent;
    const earlier = finished.map(stepResultOf);
    if (
      earlier.length > 0 &&
      (await Promise.all([stopWhen].flat().map(async (one) => one({ steps: earlier })))).includes(
        true,
      )
    )
      return { isOver: true };
    let ids: ReadonlySet<string> | undefined;
    const response = (this.#response = new Response(
      agent,
      name,
      () => (ids ??= callIdsIn(messages)),
    ));
    const running = { type: "message-metadata", messageMetadata: { state: "running" } } as const;
    await steps.write(this.#step, attempt + refusals > 1 ? [running, START_STEP] : [START_STEP]);
    steps.signal.throwIfAborted();
    const result = streamText({
      ...librarySettings(agent, model, {
        ...{ messages, steps: earlier, notes: conversation.notes, newNotes: this.notes },
        onRawInput: (input) => response.rawInputs.push(input),
        onRequest: (facts) => this.#noteRequest(facts),
      }),
      abortSignal: AbortSignal.any([this.#step.signal, steps.signal]),
    });
    for await (const part of result.stream) {
      if (part.type === "error") throw part.error;
      if (part.type === "abort")
        throw new Error(`The model has not answered in time. ${part.reason ?? ""}`.trim());
      await steps.write(this.#step, response.take(part));
    }
    return this.#outcomeOf(agent, response, await result.finalStep, await result.responseMessages);
  }

  /** Handles a failed or stopped call, and resets the page to the partial answer that the model will see later. */
  async fail(error: unknown): Promise<ModelOutcome> {
    const { steps } = this.#call;
    this.#step.signal.throwIfAborted();
    const failure = steps.signal.aborted ? undefined : this.#failureOf(error);
    const reset = this.#response === undefined ? START_STEP : ({ type: "reset-step" } as const);
    if (failure?.waitMs !== undefined) {
      const retryAt = new Date(Date.now() + failure.waitMs).toISOString();
      await steps.write(this.#step, [
        reset,
        { type: "message-metadata", messageMetadata: { state: "retrying", retryAt } },
      ]);
      return { failure };
    }
    const { chunks = [], messages = [] } = this.#response?.partial ?? {};
    await steps.write(this.#step, [reset, ...chunks]);
    return {
      messages,
      chunks: [START_STEP, ...chunks],
      ...(failure ? { failure, omission: this.#vetoOf(error) } : { isStopped: true }),
    };
  }

  async report(): Promise<void> {
    const { steps, name } = this.#call;
    const durationMs = Math.round(performance.now() - this.#startedAt);
    const entry = {
      provider: "",
      model: "",
      ...this.#entry,
      turn: steps.turn,
      step: `model ${name}`,
      durationMs,
    };
    describeModelCall(steps.ctx.run.id, entry, this.#isReported);
    await this.#step.stream(CALLS).pipe(piecesOf<CallEntry>(entry));
  }

  #noteRequest({
    instructions,
    ...model
  }: Pick<CallEntry, "provider" | "model" | "instructions">): void {
    this.#isReported = isReported("chat");
    this.notes.instructions = hashOf(instructions);
    const isNew = this.notes.instructions !== this.#call.conversation.notes.instructions;
    this.#entry = { ...model, ...(isNew && { instructions }) };
  }

  async #outcomeOf(
    agent: ChatAgent,
    response: Response,
    { text, usage, finishReason, rawFinishReason }: StepResult<ToolSet>,
    messages: readonly ModelMessage[],
  ): Promise<ModelOutcome> {
    const { inputTokens, outputTokens } = usage;
    reportTokens(this.#step, inputTokens, outputTokens);
    this.#entry = { ...this.#entry, inputTokens, outputTokens, finishReason };
    requireFinished({ unified: finishReason, raw: rawFinishReason });
    const results: ToolContent = messages.flatMap(({ role, content }) =>
      role === "tool" ? content : [],
    );
    const isCut = finishReason !== "stop" && finishReason !== "tool-calls";
    const calls: CallPlan[] = [];
    for (const seen of response.calls)
      calls.push(
        ...[
          (await planCall(agent, seen, { step: `model ${this.#call.name}`, results, isCut })) ?? [],
        ].flat(),
      );
    const own = messages.filter(({ role }) => role === "assistant");
    const hosted = response.calls.filter(
      ({ part, request }) => part.providerExecuted === true && request === undefined,
    );
    return {
      ...{ messages: toTagged(own), chunks: [START_STEP, ...response.chunks], calls, finishReason },
      hasMore:
        !isCut && (calls.length > 0 || awaitsProvider(agent, [...this.#call.messages, ...own])),
      hasEffect: hosted.some(
        ({ part }) => toolOptionsOf(agent, part.toolName, part.input).readOnly !== true,
      ),
      step: {
        text: calls.length > 0 ? text : "",
        usage: trusted(JSON.parse(JSON.stringify(usage))),
      },
    };
  }

  /** A question for which the user's code throws `Fatal`, as a moderation does, must not reach the model with the next one. */
  #vetoOf(thrown: unknown): Omission | undefined {
    const { conversation, messages } = this.#call;
    const [control, [question]] = [controlOf(thrown), messages];
    const isVeto = control?.kind === "fatal" && !OWN_REFUSALS.has(control.code);
    return isVeto && question && messages.length === 1
      ? questionOmission(conversation.length, question)
      : undefined;
  }

  #failureOf(thrown: unknown): NonNullable<ModelOutcome["failure"]> {
    const { attempt, refusals, policy } = this.#call;
    const error = modelError(thrown, attempt);
    const control = controlOf(error);
    this.#entry = { ...this.#entry, error: messageOf(error) };
    this.#step.log.warn(`The model call has failed: ${messageOf(error)}`);
    if (thrown instanceof BatonError && thrown.code === "invalid_argument")
      return { forPage: "An error occurred." };
    const own = control?.kind === "fatal" ? OWN_REFUSALS.get(control.code) : undefined;
    const mayBeContent =
      own !== undefined || (this.#response !== undefined && mayBlamePrompt(thrown));
    if (mayBeContent || control?.kind === "fatal") {
      const forPage = own ?? "The model has refused the request.";
      // A turn calls the model again only after a wait, and stored histories have that wait after each refusal.
      return mayBeContent && Math.max(refusals, 1) <= this.omissions.length
        ? { forPage, isRefusal: true, waitMs: 1 }
        : { forPage };
    }
    const waitMs =
      control && "delayMs" in control
        ? control.delayMs
        : retryDelayMs({ jitter: "none", ...policy.retry }, attempt, Math.random());
    const isLast = attempt >= policy.maxAttempts || waitMs > WAIT_MS_MAX;
    return { forPage: "The model is not available.", waitMs: isLast ? undefined : waitMs };
  }
}

/** By code, what the page is told of a prompt that has not reached the provider. */
const OWN_REFUSALS: ReadonlyMap<unknown, string> = new Map([
  ["download_failed", "A file could not be downloaded."],
  ["prompt_too_large", "The message is too large."],
]);

function stepResultOf(
  { text = "", calls, ...rest }: FinishedStep,
  stepNumber: number,
): StepResult<ToolSet> {
  const made = calls.map(({ input, output: _output, ...call }) => ({
    ...call,
    input: fromTagged(input),
  }));
  const toolCalls = made.map((call) => ({ type: "tool-call", ...call }));
  const toolResults = calls.flatMap(({ output }, index) =>
    output ? { type: "tool-result", ...made[index], output: output.value } : [],
  );
  const content = [...(text === "" ? [] : [{ type: "text", text }]), ...toolCalls, ...toolResults];
  return trusted({ ...rest, stepNumber, text, content, toolCalls, toolResults });
}

function partsIn(
  messages: readonly ModelMessage[],
): readonly Exclude<ModelMessage["content"], string>[number][] {
  return messages.flatMap(({ content }): Exclude<ModelMessage["content"], string>[number][] =>
    typeof content === "string" ? [] : content,
  );
}

function callIdsIn(messages: readonly ModelMessage[]): ReadonlySet<string> {
  return new Set(
    partsIn(messages).flatMap((part) => (part.type === "tool-call" ? part.toolCallId : [])),
  );
}

/** Whether a tool of the provider gives its result only in a later response. */
function awaitsProvider(agent: ChatAgent, messages: readonly ModelMessage[]): boolean {
  const open = new Set<string>();
  for (const part of partsIn(messages)) {
    if (part.type === "tool-result") open.delete(part.toolCallId);
    if (
      part.type === "tool-call" &&
      Reflect.get(toolOf(agent, part.toolName) ?? {}, "supportsDeferredResults") === true
    )
      open.add(part.toolCallId);
  }
  return open.size > 0;
}
