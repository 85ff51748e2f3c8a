/** The `ChatTransport` of `useChat`. The run has the history, so it sends only how the page differs from that. */
import type { ChatTransport, UIMessage, UIMessageChunk } from "ai";

import { BatonError, refuse } from "../base/errors.ts";
import { warnOnce } from "../base/warn-once.ts";
import type { Http } from "../web/http.ts";
import { awaitReply, encodeMessage } from "../web/messages.ts";
import { changesOf, requireStoredInputs } from "./page-changes.ts";
import { PageHistory, type Stored } from "./page-history.ts";
import {
  answersIn,
  isWaiting,
  latestCalls,
  receivedOf,
  runsInPage,
  turnOf,
  type ResponseStart,
} from "./page-messages.ts";
import { PageTools } from "./page-tools.ts";
import { answerIdOf, SAY, type Answers, type ChatCommand, type ChatReply } from "./protocol.ts";
import { readResponse } from "./read-response.ts";

export interface DurableChatTransport<
  Message extends UIMessage = UIMessage,
> extends ChatTransport<Message> {
  /**
   * The messages of the conversation, without a worker. It gives the same list until they change.
   *
   * @param isShown whether the page will show them, as it does by default. Those that it then lacks count as removed.
   */
  history(isShown?: () => boolean): Promise<Message[]>;
  /** Stops the latest turn that this transport has sent or resumed, and the turns that it is queued behind. */
  stop(): Promise<void>;
}

type Request = Parameters<ChatTransport<UIMessage>["sendMessages"]>[0];

/**
 * Errors that refuse a question itself. `useChat` keeps showing that question, so it is left out of later requests, which would fail too.
 */
const REFUSALS: ReadonlySet<string> = new Set([
  "invalid_input",
  "payload_too_large",
  "conversation_full",
]);

export class Transport implements DurableChatTransport {
  readonly resumeStreamIsReplay = true;
  readonly #http: Http;
  readonly #stopsOnAbort: boolean;
  readonly #history: PageHistory;
  readonly #tools = new PageTools((answers) => this.#ask(answers));
  /** The ids of the messages that the page has had. */
  readonly #had = new Set<string>();
  readonly #refused = new Set<string>();
  #loadsHistory = false;
  /** What `history` has given with an unfinished turn. That may have ended since. */
  #unfinished: Stored | undefined;
  /** The turn that was last sent or resumed, preceded by the turns that it is queued behind. */
  #latest: Promise<readonly string[]> = Promise.resolve([]);
  #stopTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(http: Http, stopsOnAbort: boolean) {
    [this.#http, this.#stopsOnAbort, this.#history] = [http, stopsOnAbort, new PageHistory(http)];
  }

  async history(isShown?: () => boolean): Promise<UIMessage[]> {
    this.#loadsHistory = true;
    const stored = await this.#history.read();
    if (typeof isShown === "function" && !isShown()) return stored.messages;
    for (const { id } of stored.messages) this.#had.add(id);
    this.#unfinished = stored.open.length > 0 ? stored : undefined;
    return stored.messages;
  }

  async sendMessages({
    messages,
    abortSignal,
    body,
    headers,
  }: Request): Promise<ReadableStream<UIMessageChunk>> {
    const last = messages.at(-1) ?? refuse("A chat needs a message.");
    const waiting = isWaiting(last) ? turnOf(last) : undefined;
    if (last.role !== "user" && waiting === undefined)
      refuse(
        "The last message must be the user's, or an answer that waits for the page. Use regenerate to repeat one.",
      );
    if (headers !== undefined)
      refuse(
        "The headers of a request do not reach a chat. Use body, or the context of chatToken.",
      );
    this.#unfinished = undefined;
    const { turn = "", waits = 0 } = waiting ?? {};
    const { approvals, outputs } = answersIn(last);
    const asked = waiting
      ? this.#answer(last, { turn, approvals, outputs, body })
      : this.#question(last, messages.slice(0, -1), body);
    this.#follow(
      asked.then((reply) => [...(reply.behind ?? []), reply.turn ?? turn]),
      abortSignal,
    );
    const reply = await unlessAborted(asked, abortSignal);
    if (reply.waits !== waits)
      return this.#respond(
        { runId: reply.runId, turn: reply.turn ?? turn, waits },
        false,
        abortSignal,
      );
    const received = [
      ...receivedOf(last),
      ...approvals.map(({ id }) => id),
      ...outputs.map(({ toolCallId }) => toolCallId),
    ];
    return new ReadableStream({
      start(controller) {
        controller.enqueue({ type: "message-metadata", messageMetadata: { received } });
        controller.close();
      },
    });
  }

  async reconnectToStream({
    abortSignal,
  }: {
    readonly abortSignal?: AbortSignal | undefined;
  }): Promise<ReadableStream<UIMessageChunk> | null> {
    // `useChat` aborts its earlier resume before it starts this one. That abort must not stop the turn.
    clearTimeout(this.#stopTimer);
    const shown = this.#unfinished;
    const { runId, turns, open } = shown ?? (await this.#history.read());
    const { turn = "", state, waits = 0, answer } = turns.at(-1) ?? {};
    const isCurrent =
      shown !== undefined &&
      state === "waiting" &&
      (await unlessAborted(this.#isClaimed(turn, answer), abortSignal));
    if (!open.includes(turn) || abortSignal?.aborted === true) return null;
    this.#unfinished = undefined;
    this.#follow(Promise.resolve(open), abortSignal);
    return isCurrent
      ? null
      : this.#respond(
          { runId, turn, waits: waits - Number(state === "waiting") },
          true,
          abortSignal,
        );
  }

  async stop(): Promise<void> {
    await this.#stop(this.#latest);
  }

  async #question(
    question: UIMessage,
    earlier: readonly UIMessage[],
    body: unknown,
  ): Promise<ChatReply> {
    // A history that arrives from now on is not among these messages.
    const had = new Set(this.#had);
    this.#had.add(question.id);
    const { runId } = earlier.map(turnOf).findLast(Boolean) ?? {};
    // Otherwise a question that is still on its way would count as an added message.
    await this.#latest;
    const stored = await this.#history.readWithExpected();
    const shown = earlier.filter(({ id }) => !this.#refused.has(id));
    const hasEnded = runId !== undefined && runId !== stored.runId;
    const {
      removed = [],
      added = [],
      isBehind = false,
    } = hasEnded ? {} : changesOf(stored, { shown, had, questionId: question.id });
    for (const { id } of earlier) this.#had.add(id);
    if (isBehind && !this.#loadsHistory)
      refuse(
        "The model sees messages that the page has not loaded. Use useChatHistory, or show transport.history().",
      );
    // A page that limits its list to the latest messages looks like one that withdraws the oldest.
    if (shown.length > 0 && removed.some((id) => id === stored.turns[0]?.question?.id))
      warnOnce(
        "The page has removed the oldest messages of the conversation, so the model forgets them too",
        "To show only the latest messages, cut them when you render, and not in the chat's state.",
      );
    const own =
      removed.length + added.length > 0 ? { question, removed, added } : { message: question };
    try {
      const reply = await this.#ask({ ...own, runId, body });
      this.#refused.delete(question.id);
      this.#history.expect(reply.runId, reply.turn ?? "", question);
      return reply;
    } catch (error) {
      if (error instanceof BatonError && REFUSALS.has(error.code)) this.#refused.add(question.id);
      throw error;
    }
  }

  async #answer(message: UIMessage, answers: Answers): Promise<ChatReply> {
    if (answers.approvals?.some(({ approved }) => approved) === true)
      requireStoredInputs(await this.#history.read(), message);
    return this.#ask(answers);
  }

  /** Whether other pages have the open calls, and have answered none. A replay would only mark them as the provider's. */
  async #isClaimed(turn: string, answer: UIMessage | undefined): Promise<boolean> {
    const calls = latestCalls(answer).filter(
      (call) => runsInPage(call) && call.state === "input-available",
    );
    if (calls.length === 0) return false;
    const { granted, received, chunks } = await this.#tools.claim(
      turn,
      calls.map(({ toolCallId }) => toolCallId),
    );
    return granted.length + received.length + chunks.length === 0;
  }

  #respond(
    start: ResponseStart,
    isReplay: boolean,
    signal: AbortSignal | undefined,
  ): ReadableStream<UIMessageChunk> {
    const onStart = (): void => void this.#had.add(answerIdOf(start.runId, start.turn));
    return readResponse(this.#http, start, { isReplay, signal, onStart, tools: this.#tools });
  }

  async #stop(named: Promise<readonly string[]>): Promise<void> {
    // Turns are stopped in reverse order, so that no queued turn begins because an earlier one has stopped.
    for (const turn of (await named).toReversed()) await this.#ask({ stop: turn });
  }

  #follow(turns: Promise<readonly string[]>, signal: AbortSignal | undefined): void {
    const named = (this.#latest = turns.catch(() => []));
    // `useChat` has no way to learn of a failure, which stays unhandled.
    const stop = (): void => void this.#stop(named);
    if (this.#stopsOnAbort)
      signal?.addEventListener("abort", () => (this.#stopTimer = setTimeout(stop)));
  }

  /** @throws BatonError */
  async #ask(payload: ChatCommand): Promise<ChatReply> {
    const message = encodeMessage({ name: SAY, payload });
    const reply = await awaitReply<ChatReply>(this.#http, "/live/messages/ask", message);
    if (reply.error === undefined) return reply;
    throw new BatonError(reply.error.code, reply.error.message);
  }
}

/** Rejects on an abort, but lets the request continue, because its reply names the turn that must be stopped. */
function unlessAborted<Value>(
  promise: Promise<Value>,
  signal: AbortSignal | undefined,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    signal?.addEventListener("abort", () =>
      reject(new DOMException("It was stopped.", "AbortError")),
    );
    promise.then(resolve, reject);
  });
}
