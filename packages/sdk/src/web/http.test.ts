import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { connectRun, type StreamSnapshot } from "../browser.ts";
import { createFetchClient } from "../fetch.ts";
import { eventParser } from "./event-parser.ts";

const url = "http://127.0.0.1";

/** Sends these events, and then stays silent. */
function eventStream(...events: readonly object[]): Response {
  const text = events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join("");
  const body = new ReadableStream({ start: (stream) => stream.enqueue(Buffer.from(text)) });
  return new Response(body, { headers: { "content-type": "text/event-stream" } });
}

function chunk(position: number, source: string): object {
  return { kind: "chunk", position, source, value: position };
}

describe("the clients over fetch", () => {
  it("read the same events wherever the bytes are cut", () => {
    const bytes = Buffer.from(": hi\n\nevent: a\r\ndata: 😀\r\ndata:b\r\n\r\ndata\r\rdata: cut\n");
    for (let one = 0; one < bytes.length; one += 1) {
      for (let two = one; two < bytes.length; two += 1) {
        const parts = [bytes.subarray(0, one), bytes.subarray(one, two), bytes.subarray(two)];

        assert.deepEqual(parts.flatMap(eventParser()), [
          { event: "a", data: "😀\nb" },
          { event: "message", data: "" },
        ]);
      }
    }
  });

  it("resume after silence and a long outage, and apply resets", async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
    const asked: string[] = [];
    const fetch = async (address: string): Promise<Response> => {
      asked.push(new URL(address).search);
      if (asked.length === 1) return eventStream(chunk(1, "a"), chunk(2, "a"), chunk(3, "b"));
      if (asked.length < 100) throw new TypeError("offline");
      const reset = { kind: "reset", position: 4, source: "a", from: 2 };
      return eventStream(reset, chunk(5, "a"), { kind: "end", state: "succeeded" });
    };
    const seen: StreamSnapshot[] = [];

    t.after(connectRun({ url, token: "t", fetch }).subscribe("s", (one) => seen.push(one)));
    for (let turn = 0; turn < 1_000 && seen.at(-1)?.status !== "ended"; turn += 1) {
      await nextTurn();
      t.mock.timers.tick(5_000);
    }

    assert.deepEqual(seen.at(-1)?.chunks, [1, 3, 5]);
    assert.deepEqual([...new Set(asked)], ["?after=0", "?after=3"]);
  });

  for (const [what, fetch] of Object.entries({
    "never answers": () => new Promise<Response>(() => undefined),
    "answers with a page": async () => new Response("<html>"),
  })) {
    it(`give up on a server that ${what}, and say that the job may exist`, async () => {
      const client = createFetchClient({ url, fetch, timeout: "200ms" });

      await assert.rejects(client.enqueue("t"), { details: { mayHaveHappened: true } });
    });
  }
});

it("names the permission where the runtime forbids reading the codec's keys", (t) => {
  const denied = new Proxy({}, { get: () => assert.fail("NotCapable") });
  const env = t.mock.property(process, "env", denied);
  const create = (codec?: string) => () => createFetchClient({ url, codec });

  assert.throws(create(), { code: "invalid_argument", message: /--allow-env=BATON_CODEC_KEYS/ });
  assert.doesNotThrow(create(`a:${Buffer.alloc(32).toString("base64")}`));
  env.mock.restore();
});
