/** A server and a worker for one conversation, in memory. The worker is the SDK's own, and can be killed at any record or chunk. */
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";

import type { Workflow } from "@baton/sdk";

import { codeOf, newExecution } from "../../packages/sdk/src/functions/function-task.ts";
import { MemoryHistory } from "../../packages/sdk/src/functions/testing/memory-history.ts";
import { ChunkSource } from "../../packages/sdk/src/streams/chunk-source.ts";
import { WORKFLOW } from "../../packages/sdk/src/workflows/typed-workflow.ts";

const quiet = () => undefined;
const log = { debug: quiet, info: quiet, warn: quiet, error: quiet };

const TODAY = { codeOf, newExecution };
/** The worker of an SDK. */
export type Runtime = typeof TODAY;

export class MemoryChat {
  readonly runId = randomUUID();
  readonly server = new MemoryHistory(0, () => Promise.reject(new Error("A chat calls no task.")));
  /** How the function has paused or ended. */
  readonly ends: string[] = [];
  /** The steps that a server would list, of the generations that have ended. */
  readonly unresolved: string[] = [];
  generation = 1;
  /** Called before and after each commit, and before each batch of chunks. */
  onMoment: () => void = quiet;
  readonly #streams = new Map<string, { source: string; value: unknown }[]>();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #chat: Workflow;
  #input: unknown;
  #runtime: Runtime;
  #worker = new AbortController();
  #working: Promise<void> = Promise.resolve();

  constructor(chat: Workflow, input: unknown = null, runtime = TODAY) {
    [this.#chat, this.#input, this.#runtime] = [chat, input, runtime];
  }

  /** Kills the worker. The next one has this code. */
  deploy(chat = this.#chat): void {
    if (chat !== this.#chat) [this.#chat, this.#runtime] = [chat, TODAY];
    this.#worker.abort();
    this.#wake();
  }

  decide(step: string, isApproved: boolean): void {
    const error = { code: "rejected", message: "It was rejected.", stack: "" };
    const end = isApproved
      ? { state: "succeeded", output: Buffer.from("{}") }
      : { state: "failed", error };
    if (this.server.waits.some(({ name }) => name === step))
      this.server.append({ name: step, kind: "approval", ...end });
    this.#wake();
  }

  skipTime(ms: number): Promise<void> {
    this.server.nowMs += ms;
    this.server.endReadyWaits();
    this.#wake();
    return this.idle();
  }

  async ask(payload: unknown): Promise<Record<string, unknown>> {
    const reply = this.server.message("say", Buffer.from(JSON.stringify(payload)));
    this.#wake();
    return JSON.parse(String((await reply) ?? '{ "error": { "code": "no_reply" } }'));
  }

  chunks(stream: string): unknown[] {
    return (this.#streams.get(stream) ?? []).map(({ value }) => value);
  }

  /** Resolves when the function only waits. */
  async idle(): Promise<void> {
    for (let seen; seen !== this.#working;) await (seen = this.#working);
  }

  /** The routes of a token. */
  readonly fetch = async (address: string, init: RequestInit): Promise<Response> => {
    const { pathname, searchParams: query } = new URL(address);
    if (pathname.endsWith("/ask")) {
      const { payload }: { payload: unknown } = await new Response(init.body).json().then(Object);
      return Response.json({ isReplied: true, reply: await this.ask(payload) });
    }
    const name = query.get("name") ?? decodeURIComponent(pathname.split("/").at(-1) ?? "");
    const position = this.chunks(name).length;
    if (query.has("name")) return Response.json({ runId: this.runId, state: "running", position });
    const events = this.#events(
      name,
      Number(query.get("after")),
      query.has("follow") ? position : Infinity,
      init.signal,
    );
    return new Response(ReadableStream.from(events), {
      headers: { "content-type": "text/event-stream" },
    });
  };

  async *#events(name: string, after: number, last: number, signal: RequestInit["signal"]) {
    for (let position = after + 1; position <= last; position += 1) {
      while (position > this.chunks(name).length)
        await once(this.#changes, name, signal ? { signal } : {});
      const event = { kind: "chunk", position, ...this.#streams.get(name)?.[position - 1] };
      yield Buffer.from(`event: chunk\ndata: ${JSON.stringify(event)}\n\n`);
    }
  }

  #wake(): void {
    this.#working = this.#working.then(() => this.#work());
  }

  async #work(): Promise<void> {
    const { server } = this;
    while (this.ends.length === 0) {
      const { signal } = (this.#worker = new AbortController());
      const end = await this.#activate(signal).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
      if (end === undefined || signal.aborted) continue;
      if (end.kind === "continued") {
        for (const { name, isUndoable } of end.isUnsettled ? server.history.steps.values() : [])
          if (isUndoable && server.history.isInDoubt(name)) this.unresolved.push(name);
        server.beginAgain(end.unread ?? []);
        [this.#input, this.generation] = [end.value, this.generation + 1];
      } else if (end.kind !== "suspended") this.ends.push(JSON.stringify(end));
      else if (end.revision === server.revision) {
        // Backoffs take no time.
        const dues = server.waits.flatMap(({ kind, dueMs }) =>
          kind === "sleep" || kind === "step" ? (dueMs ?? []) : [],
        );
        if (dues.length === 0) return;
        server.nowMs = Math.max(server.nowMs, Math.min(...dues));
        server.endReadyWaits();
      }
    }
  }

  async #activate(signal: AbortSignal) {
    const moment = () => {
      if (!signal.aborted) this.onMoment();
      return !signal.aborted;
    };
    const execution = await this.#runtime.newExecution(
      this.#runtime.codeOf(this.#chat[WORKFLOW].function?.task) ?? Object(undefined),
      {
        ...{ runId: this.runId, worker: this, registered: undefined, resultBytesMax: 100e6 },
        ...{ log, logger: log, lingerMs: 0, signal, isDraining: () => false },
        openChunks: (source) =>
          new ChunkSource(({ stream, chunks }) => {
            if (!moment()) return;
            const added = chunks.map((chunk) => ({ source, value: JSON.parse(String(chunk)) }));
            this.#streams.set(stream, [...(this.#streams.get(stream) ?? []), ...added]);
            this.#changes.emit(stream);
          }),
        checkpoint: async (known, records) => {
          if (records.length > 0) moment();
          signal.throwIfAborted();
          const ack = await this.server.checkpoint(known, records);
          if (records.length > 0) moment();
          signal.throwIfAborted();
          return ack;
        },
      },
      { id: this.runId, generation: this.generation, input: this.#input },
      { isOriginal: false },
    );
    return execution.activate();
  }
}
