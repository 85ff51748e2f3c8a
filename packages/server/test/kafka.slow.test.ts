/** Events to Kafka and jobs from it, with a real broker. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { before, describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { pino } from "pino";

import { createHttpApp } from "../src/api/http/http.ts";
import { COMPATIBILITY_APIS } from "../src/compat/apis.ts";
import { EventWorker } from "../src/compat/conductor/event-worker.ts";
import type { Database } from "../src/db/db.ts";
import { readerGet } from "../src/engine/store/event-reader.ts";
import { KafkaSender, openConsumer, type TextMessage } from "../src/kafka/connection.ts";
import { startKafka } from "../src/kafka/start-kafka.ts";
import { aKafka, kafkaMissing, type KafkaBroker } from "./a-kafka.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "./an-engine.ts";
import { aDatabase } from "./database.ts";
import { suiteCleanup } from "./suite.ts";
import { until } from "./until.ts";

const missing = await kafkaMissing();

describe("Kafka", { skip: missing }, () => {
  const cleanup = suiteCleanup();
  let connection = { brokers: [""], isTls: false, username: undefined, password: undefined };
  let broker: KafkaBroker;
  let engine: StartedEngine;
  let db: Database;
  before(async () => {
    broker = await aKafka(cleanup);
    connection = { ...connection, brokers: [broker.address] };
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
  });

  const start = (topics: { readonly eventsTopic?: string; readonly jobsTopic?: string }) => {
    const settings = { eventsTopic: undefined, jobsTopic: undefined, ...connection, ...topics };
    return startKafka(settings, {
      db,
      entrance: engine.entrance,
      logger: pino({ level: "silent" }),
    });
  };
  /** Reads a topic from its beginning until each text has come. */
  const readTopic = async (
    topic: string,
    ...texts: readonly string[]
  ): Promise<readonly TextMessage[]> => {
    const left = new Set(texts);
    const consumer = await openConsumer(connection, randomBytes(8).toString("hex"));
    const stream = await consumer.consume({ topics: [topic], mode: "earliest" });
    const messages: TextMessage[] = [];
    for await (const message of stream) {
      messages.push(message);
      for (const text of left) if (message.value.includes(text)) left.delete(text);
      if (left.size === 0) break;
    }
    await consumer.close(true);
    return messages;
  };

  it("gets every event of a job in order", async () => {
    const eventsTopic = `events-${randomBytes(4).toString("hex")}`;
    const kafka = start({ eventsTopic });
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "noop" }] });
    await until(async () => (await readerGet(db, `kafka ${eventsTopic}`)).length > 0);

    const [job] = await engine.operations.submit([{ task: "noop", input: "1" }]);
    await worker.succeed(await worker.job());
    const messages = await readTopic(eventsTopic, "job_succeeded");
    await kafka.stop();

    assert.ok(messages.every(({ key }) => key === job?.jobId));
    const events = messages.map(({ value }): unknown => JSON.parse(value));
    assert.partialDeepStrictEqual(events.slice(-2), [
      { event: "job_running", namespace: "default", jobId: job?.jobId, task: "noop", attempt: 1 },
      { event: "job_succeeded" },
    ]);
  });

  it("gets all events and gives all jobs when it goes away in the middle", async () => {
    const name = randomBytes(4).toString("hex");
    const [eventsTopic, jobsTopic] = [`events-${name}`, `jobs-${name}`];
    const { operations } = engine;
    await operations.taskPut({ name: "later" });
    const sender = new KafkaSender(connection);
    const send = async (key: string) =>
      sender.send([
        { topic: jobsTopic, key, value: JSON.stringify({ task: "later", input: key }) },
      ]);
    const inputs = async () =>
      (await operations.jobList({ filter: { task: "later" }, includePayloads: true })).items
        .map(({ input = "" }) => input)
        .toSorted();
    const kafka = start({ eventsTopic, jobsTopic });
    await until(async () => (await readerGet(db, `kafka ${eventsTopic}`)).length > 0);
    await send("before");
    await until(async () => (await inputs()).length === 1);

    await broker.kill();
    await operations.submit([{ task: "later", input: '"during"' }]);
    await broker.start();
    await until(async () =>
      send("after").then(
        () => true,
        () => false,
      ),
    );
    await until(async () => (await inputs()).includes('"after"'));
    const { items } = await operations.jobList({ filter: { task: "later" } });
    // The message after the fall may have been sent several times.
    assert.ok(items.length >= 3);

    // Comes to an end only when no event was lost.
    await readTopic(eventsTopic, ...items.map(({ id }) => id));
    await kafka.stop();
    await sender.close();
  });

  it("submits the jobs of a topic once, however often their messages come", async () => {
    const jobsTopic = `jobs-${randomBytes(4).toString("hex")}`;
    const { operations } = engine;
    await operations.taskPut({ name: "pay" });
    const sender = new KafkaSender(connection);
    const value = JSON.stringify({ task: "pay", input: { amount: 7 }, idempotencyKey: "order-1" });
    const other = JSON.stringify({ task: "pay", input: { amount: 8 } });
    await sender.send(
      [value, value, other, "no job"].map((text) => ({ topic: jobsTopic, key: "k", value: text })),
    );

    const kafka = start({ jobsTopic });
    const [refused] = await readTopic(`${jobsTopic}.refused`, "no job");
    await until(
      async () => (await operations.jobList({ filter: { task: "pay" } })).items.length >= 2,
    );
    await kafka.stop();
    await sender.close();

    const { items } = await operations.jobList({ filter: { task: "pay" }, includePayloads: true });
    assert.deepEqual(items.map(({ input = "" }) => input).toSorted(), [
      '{"amount":7}',
      '{"amount":8}',
    ]);
    assert.equal(refused?.value, "no job");
    assert.match(refused?.headers.get("baton-error") ?? "", /^malformed_json: /);
  });

  it("brings events to handlers of Conductor's API, and takes those of EVENT tasks", async () => {
    const topic = `paid-${randomBytes(4).toString("hex")}`;
    const app = createHttpApp({
      compat: COMPATIBILITY_APIS,
      entrance: engine.entrance,
      version: "0.0.0",
    });
    cleanup.after(() => app.close());
    const post = async (url: string, payload: object): Promise<string> => {
      const answer = await app.inject({ method: "POST", url: `/api${url}`, payload });
      assert.equal(answer.statusCode, 200, answer.body);
      return answer.body;
    };
    const kafka = start({});
    const events = new EventWorker({
      entrance: engine.entrance,
      sendToKafka: (record) => kafka.send([record]),
      onError: () => undefined,
    });
    events.take("default");
    cleanup.after(() => events.stop());
    const task = { name: "tell", taskReferenceName: "tell", type: "EVENT", sink: `kafka:${topic}` };
    const wait = { name: "wait", taskReferenceName: "wait", type: "WAIT" };
    await post("/metadata/workflow", { name: "ship", tasks: [wait] });
    const start_workflow = { name: "ship", correlationId: "${order}" };
    await post("/event", {
      ...{ name: "ship-paid", event: `kafka:${topic}`, active: true },
      actions: [{ action: "start_workflow", start_workflow }],
    });
    const tell = { ...task, inputParameters: { order: "${workflow.input.n}" } };
    await post("/metadata/workflow", { name: "pay", tasks: [tell] });

    const shipped = async (): Promise<number> => {
      const filter = { workflow: "ship" };
      return (await engine.operations.runList({ filter })).items.length;
    };
    for (let n = 1; (await shipped()) === 0; n += 1) {
      // Messages from before the first look at a topic are nothing to a handler.
      await post("/workflow/pay", { n: `order-${n}` });
      await Promise.race([until(async () => (await shipped()) > 0), setTimeout(1_000)]);
    }
    const messages = await readTopic(topic, '"order-1"');
    await kafka.stop();
    const sent: unknown = JSON.parse(messages.at(-1)?.value ?? "{}");
    assert.partialDeepStrictEqual(sent, { order: "order-1", workflowType: "pay" });
    const [run] = (await engine.operations.runList({ filter: { workflow: "ship" } })).items;
    assert.match(run?.correlationId ?? "", /^order-\d+$/);
  });
});
