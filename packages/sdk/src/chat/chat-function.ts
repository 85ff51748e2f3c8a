/**
 * The function of a chat. It depends on its records alone: all that the user's code decides, it decides inside a step. So no deployment
 * changes its course. One branch reads messages, and the other runs their turns in order.
 */
import { heldBytesOf, parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import { StepFailed } from "../functions/step-failed.ts";
import type { WorkflowContext } from "../functions/workflow-context.ts";
import { withAgentOf, type ChatAgent, type Prepare, type WithAgent } from "./agent.ts";
import { readCommand, type Command, type Question } from "./commands.ts";
import { Conversation, type CarriedInput, type QueuedTurn } from "./conversation.ts";
import { SAY, type ChatReply } from "./protocol.ts";
import { claimCalls } from "./tool-call.ts";
import { Turn, type ModelPolicy } from "./turn.ts";

export interface ChatSettings {
  readonly agent: ChatAgent;
  readonly prepare: Prepare | undefined;
  readonly policy: ModelPolicy;
  readonly idleMs: number | undefined;
}

/**
 * Limits after which a chat continues as a new generation. They trade the cost of a replay against that of copying the conversation.
 * Running chats replay with these numbers, so they must not change.
 */
const GENERATION = {
  stepsMax: 60,
  charactersMax: 4 * 1024 * 1024,
  receivedBytesMax: 32 * 1024 * 1024,
};
/** Size limit of a conversation. With one more message and its turn, it still fits the 100 MiB of an input, even in base64. */
const CONVERSATION_CHARACTERS_MAX = 32 * 1024 * 1024;
/** Each turn has its own stream, and a run can have at most 10,000 streams. */
const TURNS_MAX = 9_900;
const QUEUED_MAX = 10;
/** Limit of the parsed size of the questions of all open turns. */
const QUEUED_BYTES_MAX = 64 * 1024 * 1024;
/** The patch id of the byte limits. A history that exceeded them before they existed must replay as it was recorded. */
const COUNTS_BYTES = "counts-bytes";

type Refusal = NonNullable<ChatReply["error"]>;

export class Chat {
  readonly #ctx: WorkflowContext<CarriedInput>;
  readonly #input: CarriedInput;
  readonly #settings: ChatSettings;
  readonly #conversation: Conversation;
  /** The open turns, in order. The first is running. */
  readonly #turns: Turn[] = [];
  readonly #spent = { steps: 0, characters: 0, receivedBytes: 0 };
  #messageCount = 0;
  #isIdle = false;
  /** Whether a turn has left a step in doubt. The generation then ends, because servers list unresolved steps only at its end. */
  #hasDoubt = false;
  #wake: () => void = () => undefined;

  constructor(
    ctx: WorkflowContext<CarriedInput>,
    input: CarriedInput | null,
    settings: ChatSettings,
  ) {
    [this.#ctx, this.#input, this.#settings] = [ctx, input ?? {}, settings];
    this.#conversation = new Conversation(this.#input);
    for (const queued of this.#input.queued ?? []) this.#queue(queued);
  }

  /** Resolves after the idle timeout. */
  async run(): Promise<void> {
    await Promise.all([this.#listen(), this.#answer()]);
  }

  async #listen(): Promise<void> {
    const { idleMs } = this.#settings;
    const timeout = idleMs === undefined ? {} : { timeoutMs: idleMs };
    while (!this.#isIdle) {
      const message = await this.#ctx.receive(SAY, timeout).catch(unlessTimedOut);
      this.#spent.steps += 2;
      if (message !== undefined) {
        this.#messageCount += 1;
        this.#spent.receivedBytes += heldBytesOf(JSON.stringify(message.payload ?? null));
        const outcome = this.#take(readCommand(message.payload, `${this.#nextId}?`));
        void message.reply({ runId: this.#ctx.run.id, ...outcome });
      } else if (this.#turns.every((turn) => turn.isWaiting)) {
        this.#isIdle = true;
        for (const turn of this.#turns) turn.yield();
      }
      this.#wake();
    }
  }

  async #answer(): Promise<void> {
    const { stepsMax, charactersMax, receivedBytesMax } = GENERATION;
    for (const spent = this.#spent; ;) {
      const [turn] = this.#turns;
      const isDue =
        this.#hasDoubt ||
        spent.steps >= stepsMax ||
        spent.characters >= charactersMax ||
        (turn === undefined &&
          spent.receivedBytes >= receivedBytesMax &&
          this.#ctx.patched(COUNTS_BYTES));
      if (isDue && !this.#isIdle) {
        const { key, context } = this.#input;
        const queued = this.#turns.map(({ id, asked, isStopped }) => ({ id, ...asked, isStopped }));
        await this.#ctx.continueAsNew({
          key,
          context,
          queued,
          carried: this.#conversation.carried,
        });
      } else if (turn !== undefined) {
        await turn.run();
        this.#turns.shift();
        this.#hasDoubt ||= turn.hasDoubt;
        spent.steps += turn.stepCount;
        spent.characters += turn.characters;
      } else if (this.#isIdle) {
        return;
      } else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  /** A turn's id includes the generation, because a restart of the run repeats the turn numbers. */
  get #nextId(): string {
    return `${this.#ctx.run.generation}-${this.#conversation.turnCount + 1}`;
  }

  #take(command: Command): Omit<ChatReply, "runId"> {
    if (command.kind === "invalid")
      return { error: { code: "invalid_input", message: command.problem } };
    if (command.kind === "question") {
      const { kind: _kind, runId, ...asked } = command;
      const error = this.#refusalOf(asked, runId);
      if (error !== undefined) return { error };
      const id = this.#nextId;
      const { removed = [], added = [] } = asked.changes ?? {};
      this.#conversation.turnCount += 1 + added.length;
      for (const turn of this.#turns) if (removed.includes(turn.asked.question.id)) turn.stop();
      const behind = this.#turns.filter((turn) => turn.isBusy).map((turn) => turn.id);
      const turn = this.#queue({ id, ...asked, isStopped: false });
      if (behind.length > 0) turn.showQueued();
      return { turn: id, behind };
    }
    const turn = this.#turns.find(({ id }) => id === command.turn);
    if (command.kind === "stop") {
      turn?.stop();
      return { turn: command.turn };
    }
    const claim = command.claim && claimCalls(turn?.calls ?? [], command.claim);
    return { turn: command.turn, ...turn?.answer(command), ...(claim && { claim }) };
  }

  #refusalOf(asked: Question, runId: unknown): Refusal | undefined {
    const { question, changes } = asked;
    // If the patch is missing, a worker of an earlier release has refused this message, and a replay must do the same.
    if (changes !== undefined && !this.#ctx.patched(`changes ${this.#messageCount}`))
      return {
        code: "unavailable",
        message: "The chat was being upgraded. Send the message again.",
      };
    if (runId !== undefined && runId !== this.#ctx.run.id)
      return {
        code: "conversation_ended",
        message: "The conversation has ended. Reload the page to begin a new one.",
      };
    if (this.#turns.length > QUEUED_MAX)
      return {
        code: "resource_exhausted",
        message: `${QUEUED_MAX} messages already wait for their answers.`,
      };
    const open = [asked, ...this.#turns.map((turn) => turn.asked)];
    const queued = JSON.stringify(
      open.flatMap((one) => [one.question, one.body, one.changes].filter(Boolean)),
    );
    if (parsedBytesOf(queued) > QUEUED_BYTES_MAX && this.#ctx.patched(COUNTS_BYTES))
      return {
        code: "payload_too_large",
        message:
          "The unanswered messages have too many objects, lists and members. Send fewer, or wait for the answers.",
      };
    const rest = this.#conversation.copy();
    rest.remove(this.#ctx.run.id, changes?.removed ?? []);
    if (this.#conversation.turnCount >= TURNS_MAX)
      return {
        code: "conversation_full",
        message: "The conversation is too long. Begin a new one.",
      };
    return rest.characters(question.id) + queued.length > CONVERSATION_CHARACTERS_MAX
      ? {
          code: "conversation_full",
          message: "The conversation is too long. Remove messages, or begin a new one.",
        }
      : undefined;
  }

  #queue({ id, isStopped, ...asked }: QueuedTurn): Turn {
    const [ctx, conversation] = [this.#ctx, this.#conversation];
    const { agent, prepare, policy } = this.#settings;
    const { key, context } = this.#input;
    const facts = { runId: ctx.run.id, key, context, question: asked.question };
    const agentFor = (body: unknown): WithAgent =>
      withAgentOf(agent, prepare, { ...facts, ...(body !== undefined && { body }) });
    const turn = new Turn({ ctx, conversation, id, asked, agentFor, policy });
    if (isStopped) turn.stop();
    for (const earlier of this.#turns) earlier.yield();
    this.#turns.push(turn);
    return turn;
  }
}

function unlessTimedOut(error: unknown): undefined {
  if (!(error instanceof StepFailed) || error.code !== "signal_timed_out") throw error;
}
