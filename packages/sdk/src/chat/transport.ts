/** The `ChatTransport` of `useChat`. It sends only what is new, since the run has the history. */
import type { ChatTransport, UIMessage, UIMessageChunk } from "ai";

import { BatonError, refuse } from "../base/errors.ts";
import type { Http } from "../web/http.ts";
import { headOf, readLive } from "../web/live-stream.ts";
import { awaitReply, encodeMessage } from "../web/messages.ts";
import { answersIn, isWaiting, turnOf } from "./page-messages.ts";
import { addEntry, joinPieces, SAY, TURNS } from "./protocol.ts";
import type { ChatCommand, ChatReply, Joiner, TurnEntry } from "./protocol.ts";
import { readResponse, type ResponseStart } from "./read-response.ts";

export interface DurableChatTransport<
  Message extends UIMessage = UIMessage,
> extends ChatTransport<Message> {
  /** The messages of the conversation, without a worker. It gives the same list until they change. */
  history(): Promise<Message[]>;
  /** Stops the latest turn that it has sent or resumed, and those that this one waits for. */
  stop(): Promise<void>;
}

type Request = Parameters<ChatTransport<UIMessage>["sendMessages"]>[0];

export class Transport implements DurableChatTransport {
  readonly resumeStreamIsReplay = true;
  readonly #http: Http;
  readonly #stopsOnAbort: boolean;
  #read = unread("");
  /** The turn that `history` has given unfinished. It may have ended since. */
  #unfinished: ResponseStart | undefined;
  #unfinishedIds: readonly string[] = [];
  /** The turn that it has sent or resumed last, after those that it waits for. */
  #latest: Promise<readonly string[]> = Promise.resolve([]);
  #stopTimer: ReturnType<typeof setTimeout> | undefined;
  #reading: Promise<unknown> = Promise.resolve();

  constructor(http: Http, stopsOnAbort: boolean) {
    [this.#http, this.#stopsOnAbort] = [http, stopsOnAbort];
  }

  history(): Promise<UIMessage[]> {
    const messages = this.#reading.then(() => this.#readHistory());
    this.#reading = messages.catch(() => undefined);
    return messages;
  }

  async sendMessages({ messages, abortSignal }: Request): Promise<ReadableStream<UIMessageChunk>> {
    const last = messages.at(-1) ?? refuse("A chat needs a message.");
    const seen = messages.findLast(turnOf);
    const { runId, turn = "", waits = 0 } = (seen && turnOf(seen)) ?? {};
    const isAnswer = last === seen;
    if (last.role !== "user" && !(isAnswer && isWaiting(last)))
      refuse(
        "The last message must be the user's, or an answer that waits for the page. Use regenerate to repeat one.",
      );
    this.#unfinished = undefined;
    const asked = this.#ask(isAnswer ? { turn, ...answersIn(last) } : { message: last, runId });
    this.#follow(
      asked.then((reply) => [...(reply.behind ?? []), reply.turn ?? turn]),
      abortSignal,
    );
    const reply = await unlessAborted(asked, abortSignal);
    if (reply.waits === waits) return new ReadableStream({ start: (own) => own.close() });
    const start = { runId: reply.runId, turn: reply.turn ?? turn, waits: isAnswer ? waits : 0 };
    return readResponse(this.#http, start, { isReplay: false, signal: abortSignal });
  }

  async reconnectToStream({
    abortSignal,
  }: {
    readonly abortSignal?: AbortSignal | undefined;
  }): Promise<ReadableStream<UIMessageChunk> | null> {
    // `useChat` aborts its earlier resume for this one.
    clearTimeout(this.#stopTimer);
    if (this.#unfinished === undefined) await this.history();
    const start = this.#unfinished;
    if (start === undefined || abortSignal?.aborted === true) return null;
    this.#unfinished = undefined;
    this.#follow(Promise.resolve(this.#unfinishedIds), abortSignal);
    return readResponse(this.#http, start, { isReplay: true, signal: abortSignal });
  }

  async stop(): Promise<void> {
    await this.#stop(this.#latest);
  }

  async #stop(named: Promise<readonly string[]>): Promise<void> {
    // The last first, so that none begins because an earlier one has stopped.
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

  async #readHistory(): Promise<UIMessage[]> {
    const head = await headOf(this.#http, TURNS).catch((error: unknown) => {
      if (!(error instanceof BatonError) || error.code !== "run_not_found") throw error;
    });
    // The next message begins a new conversation.
    const { runId = "", position: last = 0 } = head?.state === "running" ? head : {};
    if (runId !== this.#read.runId) this.#read = unread(runId);
    const read = this.#read;
    const events = readLive(this.#http, TURNS, {
      runId,
      after: read.position,
      last,
      outageMsMax: OUTAGE_MS_MAX,
    });
    for await (const event of events) {
      if (event.kind === "end") break;
      [read.position, read.messages] = [event.position, undefined];
      const { source, position } = event;
      const entry = event.kind === "chunk" ? read.join(source, event.value) : undefined;
      if (entry !== undefined) read.entries.push({ source, position, entry });
      // A restart of the run discards turns.
      if (event.kind === "reset")
        read.entries = read.entries.filter(
          (one) => one.source !== source || one.position < event.from,
        );
    }
    const byId = new Map<string, TurnEntry>();
    for (const { entry } of read.entries) addEntry(byId, entry);
    const turns = [...byId.values()];
    const { turn = "", state, waits = 0 } = turns.at(-1) ?? {};
    const open = turns.filter((one) => one.state === "running" || one.state === "waiting");
    this.#unfinishedIds = open.map((one) => one.turn);
    this.#unfinished = this.#unfinishedIds.includes(turn)
      ? { runId, turn, waits: waits - Number(state === "waiting") }
      : undefined;
    // A regenerate or an edit that is queued has not replaced its turn yet.
    const lastIds = new Map(turns.map((one) => [one.question?.id, one.turn]));
    return (read.messages ??= turns.flatMap(({ turn: id, question, answer }) =>
      lastIds.get(question?.id) === id ? [question ?? [], answer ?? []].flat() : [],
    ));
  }
}

const OUTAGE_MS_MAX = 30_000;

/** What is known of the history of one run. */
interface History {
  readonly runId: string;
  entries: { readonly source: string; readonly position: number; readonly entry: TurnEntry }[];
  readonly join: Joiner<TurnEntry>;
  position: number;
  messages: UIMessage[] | undefined;
}

function unread(runId: string): History {
  return { runId, entries: [], join: joinPieces(), position: 0, messages: undefined };
}

/** The request goes on, so that its turn can be stopped. */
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
