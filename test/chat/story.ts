/** One generated conversation, and what happens to it. See "Judge of chats" in test/README.md. */
import { isDeepStrictEqual } from "node:util";

import { durableChat } from "@baton/sdk/ai";
import { connectChat, type DurableChatTransport } from "@baton/sdk/chat";

import { MemoryChat, type Runtime } from "./memory-chat.ts";
import { openPage, type Page } from "./page.ts";
import {
  PROVIDERS,
  type Asked,
  type Item,
  type Provider,
  type ProviderName,
  type Said,
} from "./providers.ts";
import { anAgent, aQuestion, Bank, callsIn, IS_PAID, shopScript, type Draw } from "./shop.ts";

const FAILURES: readonly Said[] = [
  { status: 429, headers: { "retry-after": "3" } },
  { status: 503 },
  { text: "Half an", breaks: "close" },
];

/** An earlier release. Its worker begins the conversation, and some tabs have its transport. */
export interface Release extends Runtime {
  readonly durableChat: typeof durableChat;
  readonly connectChat: typeof connectChat;
}

export class Story {
  readonly faults: string[] = [];
  readonly events = new Set<string>();
  readonly #draw: Draw;
  readonly #provider: Provider;
  readonly #bank = new Bank();
  readonly #isIdempotent: boolean;
  readonly #modelName: ProviderName;
  readonly #site: MemoryChat;
  /** By the number of a call: the input that was shown, and the first decision. */
  readonly #decisions = new Map<number, { input: unknown; isApproved: boolean }>();
  readonly #asked = new Set<number>();
  readonly #painted = new Set<number>();
  /** The refunds of which the model was told that they are in doubt. */
  readonly #doubted = new Set<unknown>();
  readonly #release: Release | undefined;
  #tab: { page: Page; transport: DurableChatTransport } | undefined;
  /** The items of the latest request, unless the user has discarded some since. */
  #prompt: readonly Item[] = [];
  #isStopped = false;
  /** Today's worker runs the chat. Until then no tab has today's transport, which has no fallback for older workers. */
  #isUpgraded = false;

  constructor(draw: Draw, provider: Provider, release?: Release) {
    this.#release = release;
    // The `toolStep` of the shop does not know the steps of another release.
    [this.#draw, this.#provider, this.#isIdempotent] = [draw, provider, draw(2) === 0 && !release];
    this.#modelName = PROVIDERS[draw(2)] ?? "openai";
    this.#site = new MemoryChat(this.#aChat(release?.durableChat), null, release);
    const idsRepeat = draw(3) === 0;
    let count = 0;
    provider.script = (asked) => {
      this.#auditPrompt(asked);
      const failure = FAILURES[draw(15)];
      if (failure !== undefined) this.events.add("model failed");
      return failure ?? shopScript(asked, () => (count += 1), idsRepeat);
    };
    this.#site.onMoment = () => this.#mayHappen(60);
    this.#bank.onPaid = () => {
      this.events.add("paid");
      this.#mayHappen(6);
      if (draw(3) === 0)
        throw new Error(release ? "It may have taken effect." : "504 Gateway Timeout");
    };
  }

  async play(): Promise<this> {
    await this.#reload();
    for (let count = 3 + this.#draw(6); count > 0 && this.faults.length === 0; count -= 1) {
      await this.#say();
      await this.#goOn();
      await this.#auditPage();
    }
    this.#auditBank();
    await this.#auditDoubts();
    if (this.#site.generation > 1) this.events.add("continued");
    this.faults.push(...this.#site.ends, ...this.#provider.faults.splice(0));
    return this;
  }

  get #page(): Page {
    return this.#tab?.page ?? Object(undefined);
  }

  #aChat(define = durableChat) {
    this.#isUpgraded = define === durableChat;
    const model = this.#provider.model(this.#modelName);
    return define({
      name: "shop",
      model,
      maxAttempts: 2,
      ...anAgent(this.#draw, this.#bank, this.#isIdempotent),
    });
  }

  #mayHappen(odds: number): void {
    const event = ["kill", "deployment", "stop"][this.#draw(odds)];
    if (event === "kill" || event === "deployment")
      this.#site.deploy(event === "kill" ? undefined : this.#aChat());
    if (event === "stop") {
      this.#isStopped = true;
      void this.#tab?.transport.stop();
    }
    if (event !== undefined) this.events.add(event);
  }

  async #reload(): Promise<void> {
    const painted = this.#release ? new Set<number>() : this.#painted;
    this.#tab = await openPage(
      { url: "http://baton.test", token: "run_0", fetch: this.#site.fetch },
      {
        onToolCall: ({ toolCall: { toolName: tool, toolCallId, input } }) => {
          if (tool !== "paint") return;
          if (painted.has(Object(input).n))
            this.faults.push(`the page has run ${toolCallId} twice`);
          painted.add(Object(input).n);
          void this.#page.addToolOutput({ tool, toolCallId, output: "painted" });
        },
      },
      this.#release && (this.#draw(2) === 0 || !this.#isUpgraded)
        ? this.#release.connectChat
        : connectChat,
    );
    await this.#page.resumeStream();
  }

  #say(): Promise<void> {
    const questions = this.#page.messages.filter(({ role }) => role === "user");
    const { id: messageId } = questions[this.#draw(Math.max(1, questions.length))] ?? {};
    const action = messageId && ["regenerate", "edit"][this.#draw(6)];
    if (messageId === undefined || !action)
      return this.#page.sendMessage({ text: aQuestion(this.#draw) });
    this.events.add(action);
    this.#prompt = [];
    return action === "edit"
      ? this.#page.sendMessage({ text: aQuestion(this.#draw), messageId })
      : this.#page.regenerate({ messageId });
  }

  /** Decides approvals, until the turn ends or its user gives up. */
  async #goOn(): Promise<void> {
    for (;;) {
      await this.#page.answer();
      const open = this.#page.calls.filter(({ state }) => state === "approval-requested");
      for (const { input } of open) this.#asked.add(Object(input).n);
      if (open.length === 0 || this.#page.status === "error" || this.#draw(8) === 0) return;
      if (this.#draw(3) === 0) this.#site.deploy(this.#aChat());
      if (this.#draw(4) === 0) {
        await this.#reload();
        continue;
      }
      for (const { input, approval: { id = "" } = {} } of open) {
        const approved = this.#draw(3) > 0;
        this.events.add(approved ? "approved" : "rejected");
        this.#decisions.set(Object(input).n, { input, isApproved: approved });
        if (this.#draw(4) === 0) this.#site.decide(id, approved);
        await this.#page.addToolApprovalResponse({ id, approved });
      }
    }
  }

  #auditPrompt({ items }: Asked): void {
    // A worker that was killed may still send its request.
    const shared = Math.min(items.length, this.#prompt.length);
    if (!isDeepStrictEqual(items.slice(0, shared), this.#prompt.slice(0, shared)))
      this.faults.push(`the past has changed: ${JSON.stringify([this.#prompt, items])}`);
    if (items.length < this.#prompt.length) return;
    this.#prompt = items;
    const calls = callsIn(items);
    for (const { input, result } of calls)
      if ("order" in input && result.includes("may have taken effect"))
        this.#doubted.add(input["n"]);
    for (const { n } of this.#bank.payments)
      if (!calls.some(({ input, result }) => input["n"] === n && IS_PAID.test(result)))
        this.faults.push(`the model does not know of payment ${n}: ${JSON.stringify(items)}`);
  }

  /** A reload shows what the page has got chunk by chunk. */
  async #auditPage(): Promise<void> {
    await this.#site.idle();
    const { messages, error } = this.#page;
    if (error !== undefined && error.message !== "The model is not available.")
      this.faults.push(`page: ${error.stack}`);
    const stored = (await this.#tab?.transport.history(() => false)) ?? [];
    // A stop or a later message can end a turn that waits, of which the page learns from the history.
    const waits = messages.map(({ metadata }) => Object(metadata).state === "waiting");
    const [live = "", history = ""] = [messages, stored].map((own) =>
      JSON.stringify(own.filter((_, index) => waits[index] !== true)),
    );
    for (const answer of stored)
      if (Object(answer.metadata).state === "done" && JSON.stringify(answer).includes("Half an"))
        this.faults.push("a response that broke off counts as an answer");
    if (!isDeepStrictEqual(comparable(live), comparable(history)))
      this.faults.push(`the page shows ${live}, and its history ${history}`);
    if (waits.includes(true) || this.#isStopped || this.#draw(3) === 0) await this.#reload();
    await this.#page.answer();
    this.#isStopped = false;
  }

  async #auditDoubts(): Promise<void> {
    this.#site.deploy(this.#aChat());
    // It ends a turn that still waits.
    await this.#site.ask("Goodbye");
    await this.#site.idle();
    if (this.#doubted.size > 0) this.events.add("doubt");
    if (!this.#release && this.#site.unresolved.length !== this.#doubted.size)
      this.faults.push(
        `${this.#doubted.size} calls are in doubt, and unresolved are: ${this.#site.unresolved.join()}`,
      );
  }

  #auditBank(): void {
    const orders = new Set<string>();
    for (const { order, dollars, n } of this.#bank.payments) {
      if (orders.has(order)) this.faults.push(`${order} was paid twice`);
      orders.add(order);
      const { input, isApproved = false } = this.#decisions.get(n) ?? {};
      const isRight =
        isApproved && Object(input).order === order && Object(input).dollars === dollars;
      if (!isRight && (dollars === 80 || this.#asked.has(n)))
        this.faults.push(`${order} was paid without its approval`);
    }
  }
}

/** Without what only streaming leaves: the time of a retry, the text of an input, the marks of claims, and a last step that has no part. */
function comparable(json: string): unknown {
  const isEmptyStep = (part: { type: string }, index: number, parts: unknown[]) =>
    part.type === "step-start" && index === parts.length - 1;
  return JSON.parse(json, (key, value) => {
    if (key === "parts" && Array.isArray(value))
      return value.filter((...place: Parameters<typeof isEmptyStep>) => !isEmptyStep(...place));
    return ["retryAt", "rawInput", "received", "providerExecuted"].includes(key)
      ? undefined
      : value;
  });
}
