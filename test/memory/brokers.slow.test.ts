import assert from "node:assert/strict";
import path from "node:path";
import { describe, it } from "node:test";

import { jetstreamManager } from "@nats-io/jetstream";
import { connect as connectNats } from "@nats-io/transport-node";
import { Admin, Producer } from "@platformatic/kafka";
import { connect as connectAmqp } from "amqplib";

import { aKafka, kafkaMissing } from "../../packages/server/test/a-kafka.ts";
import {
  aNats,
  aRabbitMq,
  BROKER_PASSWORD,
  lacksBroker,
} from "../../packages/server/test/compat/brokers.ts";
import { aStage } from "../stage.ts";
import { aSmallSite, dense, MIB, PAYLOAD_BYTES, smallHeapBytes, times } from "./small-heap.ts";

type Site = Awaited<ReturnType<typeof aSmallSite>>;

const BACKLOG = 12;
const LARGEST = Buffer.from(dense(PAYLOAD_BYTES));
/** A server keeps a refused message of up to a tenth of its heap limit. */
const LARGEST_KEPT_BYTES = Math.floor(smallHeapBytes() / 10) - MIB;
const noKafka = await kafkaMissing();

async function handle({ post }: Site, event: string): Promise<void> {
  const tasks = [{ name: "wait", taskReferenceName: "wait", type: "WAIT" }];
  await post("/api/metadata/workflow", JSON.stringify({ name: "ship", tasks }));
  const actions = [{ action: "start_workflow", start_workflow: { name: "ship" } }];
  assert.equal(
    await post("/api/event", JSON.stringify({ name: event, event, active: true, actions })),
    200,
  );
}

/** @returns how many messages were quarantined, and how many of them kept */
async function refusedBeside({ survives, count }: Site, from: string, accepted: number) {
  await survives("the backlog", async () => (await count(from)) >= accepted);
  return [
    await count("baton.set_aside where item like 'message%'"),
    await count("baton.undelivered"),
  ];
}

describe("a server with 512 MiB takes a backlog of the largest messages", () => {
  it("from a plugin's source", async (t) => {
    const BATON_PLUGINS = path.join(import.meta.dirname, "plugin-program.ts");
    const { client, survives, count } = await aSmallSite(aStage(t), { BATON_PLUGINS });
    await client.workflows.put({ name: "waits", steps: { a: { wait: { signal: "go" } } } });

    await client.tasks.put({ name: "idle" });
    await survives("the source", async () => (await count("baton.job")) === 2);

    assert.equal(await count("baton.app_event"), 30);
    assert.equal(await count(`baton.job where input = '{"isRefused":true}'`), 1);
  });

  it("from AMQP, behind larger ones", { skip: lacksBroker("rabbitmq-server") }, async (t) => {
    const stage = aStage(t);
    const { url } = await aRabbitMq(stage);
    const site = await aSmallSite(stage, { BATON_AMQP_URL: url });
    const connection = await connectAmqp(url);
    stage.after(() => connection.close());
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue("rows");
    const larger = [LARGEST_KEPT_BYTES, 127 * MIB].map((bytes) => Buffer.from(dense(bytes)));
    for (const body of [...larger, ...times(BACKLOG, () => LARGEST)])
      channel.sendToQueue("rows", body);
    await channel.waitForConfirms();

    await handle(site, "amqp_queue:rows");

    assert.deepEqual(await refusedBeside(site, "baton.run", BACKLOG), [2, 1]);
  });

  it("from NATS and JetStream", { skip: lacksBroker("nats-server") }, async (t) => {
    const stage = aStage(t);
    const { url } = await aNats(stage);
    const site = await aSmallSite(stage, { BATON_NATS_URL: url });
    const nats = await connectNats({
      servers: new URL(url).host,
      user: "baton",
      pass: BROKER_PASSWORD,
    });
    stage.after(() => nats.close());
    const { streams } = await jetstreamManager(nats);
    for (const event of ["nats:rows", "jsm:rows"]) await handle(site, event);
    await site.survives("the consumers", async () => {
      nats.publish("rows", Buffer.from([0xff]));
      const [stream] = await streams.list().next();
      return stream?.state.consumer_count === 1 && (await site.count("baton.undelivered")) > 0;
    });

    for (const subject of ["rows", "conductor_jsm_notify_rows"])
      times(BACKLOG, () => nats.publish(subject, LARGEST));
    await refusedBeside(site, "baton.run", 2 * BACKLOG);

    assert.equal(await site.count("baton.run"), 2 * BACKLOG);
  });

  it("from Kafka, compressed and behind larger ones", { skip: noKafka }, async (t) => {
    const stage = aStage(t);
    const { address } = await aKafka(stage);
    const options = { clientId: "test", bootstrapBrokers: [address], retries: 40, retryDelay: 250 };
    const [admin, producer] = [new Admin(options), new Producer(options)];
    stage.after(() => Promise.all([admin.close(), producer.close()]));
    await admin.createTopics({ topics: ["jobs", "rows"], partitions: 1, replicas: 1 });
    const site = await aSmallSite(stage, {
      BATON_KAFKA_BROKERS: address,
      BATON_KAFKA_JOBS_TOPIC: "jobs",
    });
    await handle(site, "kafka:rows");
    const event = Buffer.from(`{"emit":"rows","payload":${String(LARGEST)}}`);

    for (const topic of ["jobs", "rows"])
      for (const value of [Buffer.from(dense(120 * MIB)), ...times(BACKLOG, () => event)])
        await producer.send({ messages: [{ topic, value }], compression: "gzip" });
    await refusedBeside(site, "baton.app_event", BACKLOG);

    assert.deepEqual(await refusedBeside(site, "baton.run", BACKLOG), [2, 0]);
  });

  it("from Kafka, beside batches that cannot be decompressed", { skip: noKafka }, async (t) => {
    const stage = aStage(t);
    const { address } = await aKafka(stage);
    const options = { clientId: "test", bootstrapBrokers: [address], retries: 40, retryDelay: 250 };
    const [admin, producer] = [new Admin(options), new Producer({ ...options, timeout: 60_000 })];
    stage.after(() => Promise.all([admin.close(), producer.close()]));
    const configs = [{ name: "max.message.bytes", value: String(20 * MIB) }];
    await admin.createTopics({ topics: ["jobs"], partitions: 6, replicas: 1, configs });
    const codecs = ["gzip", "zstd", "lz4", "snappy"] as const;
    const send = (partition: number, compression: (typeof codecs)[number], values: Buffer[]) =>
      producer.send({
        messages: values.map((value) => ({ topic: "jobs", partition, value })),
        compression,
      });
    const [event, large] = [Buffer.from('{"emit":"rows"}'), Buffer.alloc(MIB, " ")];
    for (const [partition, codec] of codecs.entries()) {
      await send(partition, codec, [event]);
      // The broker's own heap is too small for such a block of Snappy.
      if (codec !== "snappy")
        await send(
          partition,
          codec,
          times(250, () => large),
        );
    }
    await send(
      4,
      "zstd",
      times(240_000, () => Buffer.from("1")),
    );
    for (const value of [
      Buffer.alloc(LARGEST_KEPT_BYTES, "x"),
      ...times(3, () => Buffer.alloc(100 * MIB)),
      event,
    ])
      await send(5, "zstd", [value]);

    const site = await aSmallSite(stage, {
      BATON_KAFKA_BROKERS: address,
      BATON_KAFKA_JOBS_TOPIC: "jobs",
    });
    const stops = [
      "0 waits at offset 1",
      "1 waits at offset 1",
      "2 waits at offset 1",
      "4 waits at offset 0",
    ];
    await refusedBeside(
      site,
      `baton.set_aside where ${stops.map((stop) => `reason ~ '${stop}'`).join(" and ")}`,
      1,
    );

    assert.deepEqual(await refusedBeside(site, "baton.app_event", 5), [4, 1]);
    // The second resend is of an item that only a larger server could have kept.
    for (const factor of [1, 2]) {
      await site.pool.query(
        `update baton.undelivered set resend_at = at, bytes = bytes * ${factor}`,
      );
      await refusedBeside(site, "baton.undelivered where resend_at is null", 1);
      assert.equal(
        await site.count("baton.undelivered where reason ~ 'max-old-space'"),
        factor - 1,
      );
    }
  });
});
