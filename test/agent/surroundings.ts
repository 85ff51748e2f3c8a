/** What the example agent talks to in its test: a model, a payment provider and workers. */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import os from "node:os";
import path from "node:path";
import { json } from "node:stream/consumers";

import { z } from "zod";

import { startScriptedModel } from "../../examples/agent/scripted-model.ts";
import type { ChatRequest, Delta } from "../../examples/agent/scripted-model.ts";
import { startProgram, type RunningProgram } from "../child-process.ts";
import { tellLogOnFailure } from "../log-tail.ts";
import type { Stage } from "../stage.ts";

/** An HTTP status, or deltas and promises at which the model pauses. */
type Reply = number | readonly (Delta | Promise<void>)[];

export interface Model {
  readonly url: string;
  readonly requests: readonly ChatRequest[];
  /** Sets its next replies, one for each request. A further request fails with 400. */
  will(...replies: (Reply | Promise<Reply>)[]): void;
}

export const FOREVER: Promise<void> = new Promise(() => undefined);

export async function aModel(stage: Stage): Promise<Model> {
  const requests: ChatRequest[] = [];
  let replies: (Reply | Promise<Reply>)[] = [];
  const model = await startScriptedModel(async function* (request, response) {
    requests.push(request);
    const reply = (await replies.shift()) ?? 400;
    if (typeof reply === "number") return void response.writeHead(reply).end();
    for (const delta of reply) {
      if (delta instanceof Promise) await delta;
      else yield delta;
    }
  });
  stage.after(() => model[Symbol.dispose]());
  return { url: model.url, requests, will: (...next) => void (replies = next) };
}

/** With one id for all calls, as some providers have it. */
export function call(tool: string, input: object = {}): Reply {
  return [{ id: "call_0", tool, input }];
}

const Payment = z.object({ order: z.string(), key: z.string() });

export interface Ledger {
  readonly url: string;
  /** The order of each request. */
  readonly requested: readonly string[];
  /** The order of each idempotency key. */
  paid(): readonly string[];
  /** Resolves when the next request is booked. Its response waits for `release`. */
  hold(release: Promise<void>): Promise<void>;
}

export async function aLedger(stage: Stage): Promise<Ledger> {
  const requested: string[] = [];
  const paid = new Map<string, string>();
  const holds: (() => Promise<void>)[] = [];
  const book = async (request: IncomingMessage): Promise<void> => {
    const { order, key } = Payment.parse(await json(request));
    requested.push(order);
    paid.set(key, order);
    await holds.shift()?.();
  };
  const server = createServer((request, response) => void book(request).then(() => response.end()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  stage.after(() => server.close().closeAllConnections());
  return {
    url: `http://127.0.0.1:${z.object({ port: z.number() }).parse(server.address()).port}`,
    requested,
    paid: () => [...paid.values()],
    hold: (release) =>
      new Promise((resolve) => {
        holds.push(() => {
          resolve();
          return release;
        });
      }),
  };
}

/** @returns what ends the running worker with a signal, and starts one of a release */
export async function aDeployer(
  stage: Stage,
  { address, model, ledger }: { address: string; model: Model; ledger: Ledger },
): Promise<(release: "example" | "first" | "second", signal?: NodeJS.Signals) => Promise<void>> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-agent-"));
  const logFile = path.join(directory, "worker.log");
  let worker: RunningProgram | undefined;
  stage.after(async () => {
    await worker?.end("SIGKILL");
    await tellLogOnFailure(stage, logFile);
    await rm(directory, { recursive: true, force: true });
  });
  return async (release, signal = "SIGTERM") => {
    await worker?.end(signal);
    worker = startProgram({
      program: path.join(import.meta.dirname, "worker-program.ts"),
      arguments: [address, release, ledger.url],
      environment: { MODEL_URL: model.url },
      logFile,
    });
    await worker.message();
  };
}
