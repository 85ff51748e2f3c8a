/** One question and its answer: model calls and their tool calls, until the model is done, fails or is stopped. */
import type { ModelMessage, UIMessageChunk } from "ai";

import { fromTagged } from "../base/tagged-json.ts";
import { trusted } from "../base/trusted.ts";
import type { FunctionStepOptions, WorkflowContext } from "../functions/workflow-context.ts";
import type { WithAgent } from "./agent.ts";
import { callModel, type FinishedStep, type ModelOutcome, type RetryRule } from "./call-model.ts";
import type { Question } from "./commands.ts";
import { hashOf, pack, type Conversation } from "./conversation.ts";
import { withoutLargeOutputs, type Omission } from "./omissions.ts";
import {
  answerIdOf,
  withoutCallback,
  type Answers,
  type ChatMetadata,
  type ChatReply,
} from "./protocol.ts";
import { ToolCall } from "./tool-call.ts";
import { TurnSteps } from "./turn-steps.ts";
import { needing } from "../functions/core/needed-time.ts";

export interface ModelPolicy extends RetryRule, Pick<FunctionStepOptions<unknown>, "limit"> {
  /** The timeout of one call, as far as it is known before `prepare`. */
  readonly totalMs: number;
}

interface TurnFacts {
  readonly ctx: WorkflowContext;
  readonly conversation: Conversation;
  readonly id: string;
  readonly asked: Question;
  readonly agentFor: (body: unknown) => WithAgent;
  readonly policy: ModelPolicy;
}

type End =
  | { readonly state: "done" | "stopped"; readonly finishReason?: ModelOutcome["finishReason"] }
  | { readonly state: "failed"; readonly errorText: string };

/** Whatever `stopWhen` says, a turn stays within the limits of a history. */
const TURN_MAX = { steps: 5_000, characters: 16 * 1024 * 1024 };
const TOO_LONG = { state: "failed", errorText: "The answer has become too long." } as const;

export class Turn {
  readonly id: string;
  readonly asked: Question;
  /** The approximate size of what the turn has added to the history. */
  characters = 0;
  /** It waits for people, or for a tool of the page. */
  isWaiting = false;
  readonly #facts: TurnFacts;
  readonly #steps: TurnSteps;
  #messages: ModelMessage[] = [];
  #effects: { readonly count: number; readonly chunkCount: number } | undefined;
  /** The model steps since the latest wait for the page, after which the AI SDK would begin a new loop. */
  #finished: FinishedStep[] = [];
  #calls: readonly ToolCall[] = [];
  #body: unknown;
  /** The ids of the messages whose content this turn has omitted from the prompt. */
  readonly #omitted = new Set<string>();
  #waits = 0;
  #isYielding = false;
  #isEnding = false;
  #queued: Promise<void> | undefined;
  #wake: () => void = () => undefined;

  constructor(facts: TurnFacts) {
    [this.#facts, this.id, this.asked, this.#body] = [
      facts,
      facts.id,
      facts.asked,
      facts.asked.body,
    ];
    this.#steps = new TurnSteps(facts.ctx, facts.id);
  }

  get stepCount(): number {
    return this.#steps.count;
  }

  /** The tool calls of the turn's latest response. */
  get calls(): readonly ToolCall[] {
    return this.#calls;
  }

  get hasDoubt(): boolean {
    return this.#steps.hasDoubt;
  }

  get isStopped(): boolean {
    return this.#steps.signal.aborted;
  }

  /** The next turn has to wait for it. */
  get isBusy(): boolean {
    return !this.isWaiting && !this.#isEnding;
  }

  /** Writes the question to the history while the turn is queued, so that a page that loads meanwhile shows it. */
  showQueued(): void {
    this.#queued = this.#steps.show(`queue ${this.id}`, [], {
      ...this.#metadata("running"),
      question: this.asked.question,
    });
  }

  stop(): void {
    this.#steps.stop();
    this.#wake();
  }

  /** Makes the turn stop instead of waiting for an approval or the page, because a later question has arrived or the chat is ending. */
  yield(): void {
    this.#isYielding = true;
    this.#wake();
  }

  answer({
    approvals = [],
    outputs = [],
    body = this.#body,
  }: Answers): Pick<ChatReply, "waits" | "error"> {
    if (
      this.#calls.some(
        (call) => call.awaitsApprovers && approvals.some(({ id }) => id === call.approvalId),
      )
    )
      return {
        error: { code: "permission_denied", message: "Only its approvers can decide this call." },
      };
    this.#body = body;
    for (const call of this.#calls) call.answer(approvals, outputs);
    this.#wake();
    return this.isWaiting && this.#calls.some((call) => call.awaitsPage)
      ? { waits: this.#waits }
      : {};
  }

  async run(): Promise<void> {
    const { ctx, conversation, id } = this.#facts;
    const { question, changes } = this.asked;
    const steps = this.#steps;
    await this.#queued;
    const removed = conversation.remove(ctx.run.id, changes?.removed ?? []);
    const added = conversation.insert(changes?.added ?? [], { id, question });
    const { replaces, messages, chunks } = conversation.begin(question);
    const start = {
      type: "start",
      messageId: answerIdOf(ctx.run.id, id),
      messageMetadata: this.#metadata("running"),
    } as const;
    this.#messages = messages;
    const entry = { ...start.messageMetadata, replaces, removed, question };
    await steps.show(`begin ${id}`, [start, ...chunks.flatMap(withoutCallback)], entry, added);
    if (chunks.length > 0) this.#noteEffects();
    let end: End | undefined;
    for (let round = 1; end === undefined; round += 1) end = await this.#round(`${id}-${round}`);
    this.#isEnding = true;
    const messageMetadata = this.#metadata(end.state);
    const last: UIMessageChunk[] =
      end.state === "failed"
        ? [
            { type: "message-metadata", messageMetadata },
            { type: "error", errorText: end.errorText },
          ]
        : [
            {
              type: "finish",
              messageMetadata,
              ...(end.finishReason && { finishReason: end.finishReason }),
            },
          ];
    // An open step gets its `finish-step`, which tells the page that the latest response was recorded.
    const { type } = steps.chunks.findLast((chunk) => chunk.type.endsWith("-step")) ?? {};
    await steps.show(
      `end ${id}`,
      type === "start-step" ? [FINISH_STEP, ...last] : last,
      messageMetadata,
    );
    const { count = 0, chunkCount } = this.#effects ?? {};
    const kept = [...steps.chunks.slice(1, chunkCount), FINISH_STEP].filter(
      (chunk) => !("messageMetadata" in chunk),
    );
    const effects = count > 0 ? { count, chunks: JSON.stringify(kept) } : undefined;
    if (effects && this.#omitted.has(start.messageId))
      effects.chunks = withoutLargeOutputs(effects.chunks);
    const packed = pack(this.#messages);
    this.characters = Math.max(this.characters, packed.length);
    conversation.add({
      id,
      questionId: question.id,
      questionHash: hashOf(question.parts),
      messages: packed,
      effects,
    });
  }

  #metadata(state: ChatMetadata["state"]): ChatMetadata {
    return {
      state,
      waits: this.#waits,
      ...(this.#omitted.size > 0 && { omitted: [...this.#omitted] }),
    };
  }

  #omit(omission: Omission): void {
    const { ctx, conversation, id, asked } = this.#facts;
    for (const one of conversation.idsIn(omission, ctx.run.id, {
      id,
      questionId: asked.question.id,
    }))
      this.#omitted.add(one);
    this.#messages = conversation.omit(omission, this.#messages);
  }

  #noteEffects(): void {
    this.#effects = { count: this.#messages.length, chunkCount: this.#steps.chunks.length };
  }

  async #round(name: string): Promise<End | undefined> {
    const [{ conversation, agentFor }, steps, promptCount] = [
      this.#facts,
      this.#steps,
      this.#messages.length,
    ];
    if (steps.signal.aborted) return { state: "stopped" };
    if (steps.count > TURN_MAX.steps || this.characters > TURN_MAX.characters) return TOO_LONG;
    // A later body must not change the tools of calls that were already shown, or approved.
    const withAgent = agentFor(this.#body);
    const outcome = await this.#callModel(name, withAgent);
    if (outcome.omission !== undefined) this.#omit(outcome.omission);
    if (outcome.isOver === true)
      return { state: "done", finishReason: this.#finished.at(-1)?.finishReason };
    const { failure, finishReason, isStopped = false, hasMore = false, calls = [] } = outcome;
    this.characters += JSON.stringify(outcome).length;
    const said: ModelMessage[] = trusted(fromTagged(outcome.messages ?? []));
    this.#messages.push(...said);
    steps.chunks.push(...(outcome.chunks ?? []));
    if (failure?.blamesPrompt === true && this.#messages.length === 1) this.#messages = [];
    if (outcome.hasEffect === true) this.#noteEffects();
    if (failure !== undefined) return { state: "failed", errorText: failure.forPage };
    if (isStopped) return { state: "stopped" };
    if (calls.length === 0 && !hasMore) return { state: "done", finishReason };
    const waits = this.#waits;
    const messages = (): ModelMessage[] => [
      ...conversation.messages,
      ...this.#messages.slice(0, promptCount),
    ];
    this.#calls = calls.map(
      (plan, index) => new ToolCall({ plan, steps, withAgent, messages }, `${name}-${index + 1}`),
    );
    await this.#settleCalls(name);
    const content = this.#calls.toSorted((a, b) => a.rank - b.rank).flatMap((call) => call.parts);
    if (content.length > 0) this.#messages.push({ role: "tool", content });
    this.characters += JSON.stringify(content).length;
    if (this.#calls.some((call) => call.mayHaveEffect)) this.#noteEffects();
    const finished = {
      ...outcome.step,
      finishReason,
      calls: this.#calls.map((call) => call.finished),
    };
    this.#finished = waits === this.#waits ? [...this.#finished, finished] : [];
    return hasMore || steps.signal.aborted ? undefined : { state: "done", finishReason };
  }

  async #callModel(name: string, withAgent: WithAgent): Promise<ModelOutcome> {
    const { ctx, conversation, policy } = this.#facts;
    const steps = this.#steps;
    for (let attempt = 1, refusals = 0; ;) {
      const call = {
        steps,
        name,
        attempt,
        refusals,
        policy,
        conversation,
        messages: this.#messages,
        finished: this.#finished,
      };
      const { result, error } = await steps.attempt(
        `model ${name}`,
        needing(policy.totalMs, (step) => callModel(step, withAgent, call)),
        { maxAttempts: 1, limit: policy.limit },
      );
      if (error !== undefined)
        return steps.signal.aborted
          ? { isStopped: true }
          : { failure: { forPage: "An error occurred." } };
      const { files, ...notes } = result.notes ?? {};
      conversation.notes = {
        ...conversation.notes,
        ...notes,
        files: { ...conversation.notes.files, ...files },
      };
      const waitMs = result.failure?.waitMs;
      if (waitMs === undefined) return result;
      if (result.failure?.isRefusal === true) refusals += 1;
      else attempt += 1;
      await ctx.race(`wait ${name}`, {
        over: ctx.sleep(`backoff ${name}`, waitMs),
        stopped: () => steps.stopped,
      });
      if (steps.signal.aborted) return { isStopped: true };
    }
  }

  /** Calls without an approval run at once. The others run when all of them are decided. */
  async #settleCalls(name: string): Promise<void> {
    const [steps, calls] = [this.#steps, this.#calls];
    // The runtime commits the approvals before it starts the step beside them, so a reader can decide at once.
    const decisions = Promise.all(calls.map((call) => call.ask().then(() => this.#wake())));
    const settle = async (): Promise<void> => {
      await steps.show(`calls ${name}`, [...calls.flatMap((call) => call.opening), FINISH_STEP]);
      await Promise.all(
        calls.flatMap((call) => (call.approvalId === undefined ? call.advance() : [])),
      );
      await this.#waitWhile(() => calls.some((call) => call.awaitsApprovers));
      while (calls.some((call) => !call.hasEnded)) {
        if (calls.some((call) => call.awaitsPage)) await this.#waitForPage(name);
        await this.#waitWhile(() => calls.some((call) => call.isUndecided));
        await Promise.all(calls.map((call) => call.advance()));
      }
    };
    await Promise.all([decisions, settle()]);
  }

  async #waitForPage(name: string): Promise<void> {
    const steps = this.#steps;
    if (this.#isYielding) this.stop();
    if (steps.signal.aborted) return;
    this.#waits += 1;
    const waiting = this.#metadata("waiting");
    this.isWaiting = true;
    await steps.show(
      `ask ${name}`,
      [{ type: "finish", finishReason: "tool-calls", messageMetadata: waiting }],
      waiting,
    );
    await this.#waitWhile(() => this.#calls.some((call) => call.awaitsPage));
    const running = this.#metadata("running");
    await steps.show(
      `resume ${name}`,
      [{ type: "message-metadata", messageMetadata: running }],
      running,
    );
  }

  async #waitWhile(isOpen: () => boolean): Promise<void> {
    while (isOpen() && !this.#steps.signal.aborted) {
      this.isWaiting = true;
      if (this.#isYielding) this.stop();
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    this.isWaiting = false;
  }
}

const FINISH_STEP: UIMessageChunk = { type: "finish-step" };
