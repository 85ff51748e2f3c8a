import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { anEngine, type StartedEngine } from "../../../test/an-engine.ts";
import { aDatabase } from "../../../test/database.ts";
import { suiteCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";
import type { KafkaRecord } from "../../kafka/connection.ts";
import { KafkaEvents } from "./kafka-events.ts";

describe("events from Kafka", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup, { payloadBytesMax: 1_000 });
    const start = { action: "start_workflow", start_workflow: { name: "pay" } };
    const value = { name: "paid", event: "kafka:payments", actions: [start], active: true };
    await engine.operations.recordPut({ kind: "event_handler", name: "paid", version: 1, value });
  });

  it("go on after a broken stream, and behind a message that can be no job", async (t) => {
    const committed: bigint[] = [];
    const refused: KafkaRecord[] = [];
    let opened = 0;
    async function* messages(values: readonly string[], isBroken: boolean) {
      for (const [index, value] of values.entries()) {
        const offset = BigInt(index);
        const commit = (): void => void committed.push(offset);
        yield { topic: "payments", partition: 0, offset, value, commit };
      }
      if (isBroken) throw new Error("the broker went away");
    }
    const events = new KafkaEvents({
      entrance: engine.entrance,
      lookMs: 10,
      onError: () => undefined,
      refuse: async (records) => void refused.push(...records),
      open: async () => {
        opened += 1;
        const values = opened === 1 ? [] : ["x".repeat(2_000), "{}"];
        const stream = messages(values, opened === 1);
        return {
          consume: async () => Object.assign(stream, { close: async () => undefined }),
          close: async () => undefined,
        };
      },
    });
    t.after(() => events.stop());

    events.start();
    await until(async () => committed.length >= 2);

    assert.deepEqual(committed.slice(0, 2), [0n, 1n]);
    assert.equal(refused[0]?.topic, "payments.refused");
    assert.match(refused[0]?.headers?.["baton-error"] ?? "", /^payload_too_large: /);
  });
});
