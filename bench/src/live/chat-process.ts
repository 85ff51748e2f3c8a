/** A chat with a scripted model, and its user, for the scenario `chat`: `chat-process.ts <address>`. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, createWorker } from "@baton/sdk";
import { durableChat } from "@baton/sdk/ai";
import { convertArrayToReadableStream, MockLanguageModelV4 } from "ai/test";

import { serveCommands } from "./party.ts";

const USAGE = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};

/** Prose that does not repeat, since the conversation is stored compressed. */
const PROSE = globSync(join(import.meta.dirname, "../../../docs/*.md"))
  .toSorted()
  .map((file) => readFileSync(file, "utf8"))
  .join("");
let proseRead = 0;
const nextText = (length: number): string =>
  PROSE.slice(proseRead, (proseRead += length)).toWellFormed();

const [address = ""] = process.argv.slice(2);
const client = createClient({ address });
let latest = { atMs: 0, messageCount: 0 };

const model = new MockLanguageModelV4({
  doStream: ({ prompt }) => {
    latest = { atMs: performance.now(), messageCount: prompt.length };
    model.doStreamCalls.length = 0;
    const words = Array.from({ length: 12 }, () => nextText(44));
    const stream = convertArrayToReadableStream([
      { type: "text-start", id: "0" } as const,
      ...words.map((delta) => ({ type: "text-delta", id: "0", delta }) as const),
      { type: "text-end", id: "0" } as const,
      { type: "finish", finishReason: { unified: "stop", raw: undefined }, usage: USAGE } as const,
    ]);
    return Promise.resolve({ stream });
  },
});
const chat = durableChat({ name: "chat", model });

/** @returns the time from its message to its model call */
async function say(key: string, number: number, pauseMs: number): Promise<number> {
  const startMs = performance.now();
  const { runId, turn } = await client.runs.ask<{ readonly runId: string; readonly turn: string }>(
    { workflow: chat, key, start: {} },
    { name: "say", payload: `question ${number} ${nextText(88)}` },
  );
  for await (const event of client.streams.read<{ readonly type: string }>(
    { runId },
    `chat:turn:${turn}`,
  ))
    if (event.kind === "chunk" && event.value.type === "finish") break;
  assert.equal(latest.messageCount, 2 * number - 1);
  assert.ok(proseRead < PROSE.length);
  await sleep(pauseMs);
  return latest.atMs - startMs;
}

let worker = createWorker({ address, workflows: [chat] });

serveCommands({
  work: () => worker.start(),
  /** The turns from `first` to `last` of a conversation. With `isCold`, each meets a new worker, which replays. */
  async converse({ conversation = 0, first = 1, last = 1, pauseMs = 0, isCold = 0 }) {
    const times: number[] = [];
    for (let number = first; number <= last; number += 1) {
      if (isCold === 1) {
        await worker.stop();
        await (worker = createWorker({ address, workflows: [chat] })).start();
      }
      times.push(await say(String(conversation), number, pauseMs));
    }
    return times;
  },
});
