/** Events to Kafka and jobs from it, with a real broker. Each test has installations and topics of its own. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { before, describe, it, type TestContext } from "node:test";
import { Admin, Consumer, Producer, type Message } from "@platformatic/kafka";
import { pino } from "pino";

import { aServer } from "../../../test/server-process.ts";
import { aStage } from "../../../test/stage.ts";
import { createHttpApp } from "../src/api/http/http.ts";
import type { LoopMetrics } from "../src/base/loop-tally.ts";
import { COMPATIBILITY_APIS } from "../src/compat/apis.ts";
import { handlerSource } from "../src/compat/conductor/kafka-events.ts";
import { startEventHandlers } from "../src/compat/start-events.ts";
import type { KafkaSettings } from "../src/config/config.ts";
import type { Database } from "../src/db/db.ts";
import { sql } from "../src/db/sql.ts";
import { incidentNote } from "../src/engine/risks/store/risk.ts";
import { joinInstallations } from "../src/homes/transactions/join.ts";
import { topicGroup } from "../src/kafka/store/kafka.ts";
import { pruneJobs } from "../src/engine/prune-jobs.ts";
import { openConsumer } from "../src/kafka/connection.ts";
import { kafkaPlugin } from "../src/kafka/kafka-plugin.ts";
import { publishersOf } from "../src/plugins/event-queues.ts";
import { startPluginLoops } from "../src/plugins/plugin-loops.ts";
import { startPlugins } from "../src/plugins/start-plugins.ts";
import { aKafka, kafkaMissing, SCRAM_USER, type KafkaBroker } from "./a-kafka.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "./an-engine.ts";
import { aDatabase, aDatabaseConnection, databaseUrl } from "./database.ts";
import { suiteCleanup, testCleanup } from "./suite.ts";
import { until } from "./until.ts";

const missing = await kafkaMissing();

const DEFAULTS: KafkaSettings = {
  ...{ brokers: [], eventsTopic: undefined, jobsTopic: undefined, group: undefined, isTls: false },
  ...{ username: undefined, password: undefined, saslMechanism: "PLAIN" as const },
};

interface Installation extends StartedEngine {
  readonly db: Database;
  readonly log: readonly string[];
  /** Connects it as main.ts does. @returns what disconnects it */
  readonly connect: (settings?: Partial<KafkaSettings>) => Promise<() => Promise<void>>;
  /** Of the jobs of a task, sorted. */
  readonly inputs: (task?: string) => Promise<readonly string[]>;
  readonly setAside: () => Promise<
    readonly { item: string; reason: string; content: string | null }[]
  >;
  readonly loop: (name: string) => LoopMetrics;
  /** Calls Conductor's API. */
  readonly post: (url: string, payload: object) => Promise<void>;
}

const job = (input: unknown, more: object = {}): string =>
  JSON.stringify({ task: "pay", input, ...more });

/** Applies the migration as an upgrade does: to a database that has had a server. */
async function migrateBesideServer(db: Database): Promise<void> {
  const text = await readFile(new URL("../migrations/0108-kafka.sql", import.meta.url), "utf8");
  const client = await db.connect("test");
  await client.query(`drop table baton.kafka_installation, baton.kafka_topic; ${text}`);
  await client.query("alter table baton.kafka_topic add column jobs_group text");
  await client.end();
}

async function prune(db: Database): Promise<void> {
  for (const step of Object.values(pruneJobs(db, { finishedDays: 1, deadDays: 1 }))) await step();
}

describe("Kafka", { skip: missing }, () => {
  const cleanup = suiteCleanup();
  let broker: KafkaBroker;
  let admin: Admin;
  let producer: Producer;
  const client = () => ({
    clientId: "test",
    bootstrapBrokers: [broker.address],
    retries: 40,
    retryDelay: 250,
  });
  before(async () => {
    broker = await aKafka(cleanup);
    [admin, producer] = [new Admin(client()), new Producer(client())];
    cleanup.after(async () => void (await Promise.all([admin.close(), producer.close()])));
  });

  const aTopic = async ({
    name = `t-${randomBytes(4).toString("hex")}`,
    bytesMax = 1_000_000,
  } = {}): Promise<string> => {
    const configs = [{ name: "max.message.bytes", value: String(bytesMax) }];
    const [created] = await admin.createTopics({
      topics: [name],
      partitions: 2,
      replicas: 1,
      configs,
    });
    // The broker learns of it after the controller has answered.
    const knows = { topics: [name], forceUpdate: true };
    await until(() =>
      producer.metadata(knows).then(
        ({ topics }) => topics.get(name)?.id === created?.id,
        () => false,
      ),
    );
    return name;
  };
  const produce = async (
    topic: string,
    partition: number,
    ...values: readonly (string | Buffer)[]
  ): Promise<void> => {
    const headers = new Map([[Buffer.from("trace"), Buffer.from([0xfe])]]);
    await producer.send({
      messages: values.map((value) => ({ topic, partition, headers, value: Buffer.from(value) })),
    });
  };
  /** Reads a topic from its beginning until there is enough. */
  const readTopic = async (
    topic: string,
    isEnough: (read: readonly Message[]) => boolean,
  ): Promise<readonly Message[]> => {
    const consumer = new Consumer({
      ...client(),
      groupId: randomBytes(8).toString("hex"),
      maxWaitTime: 100,
    });
    const messages: Message[] = [];
    for await (const message of await consumer.consume({
      topics: [topic],
      mode: "earliest",
      autocommit: false,
    })) {
      messages.push(message);
      if (isEnough(messages)) break;
    }
    await consumer.close(true);
    return messages;
  };
  const anInstallation = async (
    t: TestContext,
    { isUpgraded = false } = {},
  ): Promise<Installation> => {
    const own = testCleanup(t);
    const db = await aDatabase(own);
    const engine = await anEngine(db, own);
    if (isUpgraded) await migrateBesideServer(db);
    const { entrance, operations, counting } = engine;
    await operations.taskPut({ name: "pay" });
    const log: string[] = [];
    const logger = pino({}, { write: (line) => void log.push(line) });
    const app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
    own.after(() => app.close());
    return {
      ...{ ...engine, db, log },
      connect: async (settings = {}) => {
        const config = { ...DEFAULTS, brokers: [broker.address], ...settings };
        const kafka = kafkaPlugin(config, () => ({
          db,
          handlers: handlerSource(entrance),
          refused: engine.refusedMessages,
        }));
        const plugins = await startPlugins([kafka], [], logger);
        const stopLoops = await startPluginLoops(plugins.all, {
          db,
          entrance,
          loops: counting.loops,
        });
        const stopHandlers = startEventHandlers(engine, {
          queues: publishersOf(plugins.all),
          logger,
          payloadBytesMax: 1_000_000,
        });
        let stopping: Promise<void> | undefined;
        const stop = (): Promise<void> =>
          (stopping ??= stopHandlers().then(stopLoops).then(plugins.close));
        own.after(stop);
        return stop;
      },
      inputs: async (task = "pay") =>
        (await operations.jobList({ filter: { task }, includePayloads: true })).items
          .map(({ input = "" }) => input)
          .toSorted(),
      setAside: () =>
        db.query(sql`select item, reason, content from baton.set_aside order by item`),
      loop: (name) =>
        counting.loops.figures().find((loop) => loop.name === name) ??
        assert.fail(`no loop ${name}`),
      post: async (url, payload) => {
        const answer = await app.inject({ method: "POST", url: `/api${url}`, payload });
        assert.equal(answer.statusCode, 200, answer.body);
      },
    };
  };
  const hasJobs = (baton: Installation, count: number, task?: string) => async () =>
    (await baton.inputs(task)).length >= count;
  /** Starts the workflow "ship" for each message of a topic. */
  const handle = async ({ post }: Pick<Installation, "post">, topic: string): Promise<void> => {
    const start_workflow = { name: "ship", correlationId: "${order}" };
    const actions = [{ action: "start_workflow", start_workflow }];
    await post("/event", { name: `on-${topic}`, event: `kafka:${topic}`, active: true, actions });
  };
  const SHIP = { name: "ship", tasks: [{ name: "wait", taskReferenceName: "wait", type: "WAIT" }] };
  const shipped = async ({ operations }: Installation): Promise<readonly string[]> =>
    (await operations.runList({ filter: { workflow: "ship" } })).items
      .map((run) => run.correlationId ?? "")
      .toSorted();

  it("emits the app events of a partition once and in order", async (t) => {
    const [jobsTopic, { operations, connect }] = [await aTopic(), await anInstallation(t)];
    const ids = Array.from({ length: 30 }, (_, n) => String(n));
    await produce(jobsTopic, 0, ...["0", ...ids].map((id) => JSON.stringify({ emit: "e", id })));
    const emitted = async () => (await operations.appEventList({})).items.map(({ id }) => id);

    await connect({ jobsTopic });

    await until(async () => (await emitted()).length >= ids.length);
    assert.deepEqual(await emitted(), ids.toReversed());
  });

  it("accepts the ordered jobs of a partition in order, although a new queue takes longer", async (t) => {
    const [jobsTopic, baton] = [await aTopic(), await anInstallation(t)];
    const tasks = [{ name: "book", limits: [{ name: "order", ordered: true }] }];
    const worker = await aPlayedWorker(baton, { tasks, queues: ["default", "new"] });
    await baton.operations.submit([{ task: "book", input: "0" }]);
    const jobs = [{ input: 1, queue: "new" }, { input: 2 }, { input: 3 }];
    await produce(jobsTopic, 0, ...jobs.map((one) => JSON.stringify({ task: "book", ...one })));

    await baton.connect({ jobsTopic });

    for (const input of "0123") {
      const next = await worker.job();
      assert.equal(next.input, input);
      await worker.succeed(next);
    }
  });

  it("does not block the ordered key of a message that is refused as a duplicate", async (t) => {
    const [jobsTopic, baton] = [await aTopic(), await anInstallation(t)];
    const tasks = [{ name: "book", limits: [{ name: "order", ordered: true }] }];
    const worker = await aPlayedWorker(baton, { tasks });
    await baton.operations.submit([{ task: "book", input: "0", uniqueKey: "once" }]);
    const jobs = [{ input: 1, uniqueKey: "once", onConflict: "reject" }, { input: 2 }];
    await produce(jobsTopic, 0, ...jobs.map((one) => JSON.stringify({ task: "book", ...one })));

    await baton.connect({ jobsTopic });

    await until(async () => (await baton.inputs("book")).length === 2);
    for (const input of "02") {
      const next = await worker.job();
      assert.equal(next.input, input);
      await worker.succeed(next);
    }
  });

  describe("export", () => {
    it("sends every event of a job in order", async (t) => {
      const [baton, eventsTopic] = [await anInstallation(t), await aTopic()];
      await baton.connect({ eventsTopic });
      const worker = await aPlayedWorker(baton, { tasks: [{ name: "noop" }] });

      const [noop] = await baton.operations.submit([{ task: "noop", input: "1" }]);
      await worker.succeed(await worker.job());
      const messages = await readTopic(eventsTopic, (read) =>
        String(read.at(-1)?.value).includes("job_succeeded"),
      );

      assert.ok(messages.every(({ key }) => String(key) === noop?.jobId));
      assert.partialDeepStrictEqual(
        messages.map(({ value }): unknown => JSON.parse(String(value))).slice(-2),
        [
          {
            event: "job_running",
            namespace: "default",
            jobId: noop?.jobId,
            task: "noop",
            attempt: 1,
          },
          { event: "job_succeeded" },
        ],
      );
    });

    it("sends a bulk that is larger than a request may be, each event once", async (t) => {
      const [baton, eventsTopic] = [await anInstallation(t), await aTopic({ bytesMax: 300_000 })];
      await baton.connect({ eventsTopic });

      await baton.operations.submit(
        Array.from({ length: 6_000 }, () => ({ task: "pay", input: "1" })),
      );
      await baton.operations.submit([{ task: "pay", input: "2" }]);
      const messages = await readTopic(eventsTopic, (read) => read.length === 6_001);

      assert.equal(new Set(messages.map(({ key }) => String(key))).size, 6_001);
    });

    it("records an event that the broker refuses with its code, and sends the others", async (t) => {
      const [baton, eventsTopic] = [await anInstallation(t), await aTopic({ bytesMax: 2_000 })];
      await baton.connect({ eventsTopic });
      const workers = ["before", "x".repeat(3_000), "after"];

      await baton.db.query(sql`
        insert into baton.event (sequence, kind, namespace_id, subject, data)
        values (baton.event_sequence('worker_left'), 'worker_left', 1, 'workers', ${JSON.stringify({ workers })}::json)`);

      await until(async () => {
        await readTopic(
          eventsTopic,
          (read) => new Set(read.map(({ key }) => String(key))).size === 2,
        );
        return true;
      });
      const notes = await baton.setAside();
      assert.equal(notes.length, 1);
      assert.match(notes[0]?.reason ?? "", /MESSAGE_TOO_LARGE/);
    });

    it("keeps unsent events beyond their retention, and reports their age", async (t) => {
      const [baton, eventsTopic] = [await anInstallation(t), "created-late"];
      await baton.connect({ eventsTopic });
      const [waiting] = await baton.operations.submit([{ task: "pay", input: "1" }]);

      await baton.skipTime(3 * 86_400_000);
      await prune(baton.db);
      await until(
        () =>
          baton.loop("kafka_export").lagMs >= 3 * 86_400_000 &&
          baton.loop("kafka_export").failedCount > 0,
      );
      await aTopic({ name: eventsTopic });

      const [message] = await readTopic(eventsTopic, () => true);
      assert.equal(String(message?.key), waiting?.jobId);
      assert.match(baton.log.join(), /UNKNOWN_TOPIC_OR_PARTITION/);
      assert.deepEqual(await baton.setAside(), []);
    });

    it("records that events were deleted while it was turned off", async (t) => {
      const [baton, eventsTopic] = [await anInstallation(t), await aTopic()];
      await (
        await baton.connect({ eventsTopic })
      )();
      await baton.operations.submit([{ task: "pay", input: "1" }]);
      await baton.skipTime(9 * 86_400_000);
      await prune(baton.db);

      await baton.connect({ eventsTopic });

      await until(async () => (await baton.setAside()).length > 0);
      assert.match((await baton.setAside())[0]?.reason ?? "", /^Retention deleted events/);
    });
  });

  describe("intake", () => {
    it("submits each job once, and copies other messages with their bytes and headers", async (t) => {
      const [baton, jobsTopic] = [await anInstallation(t), await aTopic()];
      await aTopic({ name: `${jobsTopic}.refused` });
      const [keyed, latin1] = [
        job(7, { idempotencyKey: "order-1" }),
        Buffer.from(job("Müller"), "latin1"),
      ];
      await produce(jobsTopic, 0, keyed, keyed, latin1, job(8));

      await baton.connect({ jobsTopic });
      const [refused] = await readTopic(`${jobsTopic}.refused`, () => true);
      await until(hasJobs(baton, 2));

      assert.deepEqual(await baton.inputs(), ["7", "8"]);
      assert.deepEqual(refused?.value, latin1);
      const headers = new Map(refused.headerEntries.map(([name, value]) => [String(name), value]));
      assert.deepEqual(headers.get("trace"), Buffer.from([0xfe]));
      assert.match(String(headers.get("baton-error")), /^malformed_json: /);
    });

    it("refuses the messages of other homes, and goes on while the first installation is down", async (t) => {
      const own = testCleanup(t);
      const [first, db, jobsTopic] = [await aDatabase(own), await aDatabase(own), await aTopic()];
      await aTopic({ name: `${jobsTopic}.refused` });
      await joinInstallations(first, first, "east");
      await joinInstallations(db, first, "west");
      const firstDb = {
        ...first,
        query: () => Promise.reject(new Error("down")),
        abandon: () => undefined,
      };
      const { entrance, counting } = await anEngine(db, own, { firstDb });
      const west = await entrance.enter({ namespace: "west" });
      await west.taskPut({ name: "pay" });
      const messages = ["default", "new", "west"].map((namespace) => ({
        ...{ topic: jobsTopic, partition: 0, value: Buffer.from(job(namespace)) },
        headers: new Map([[Buffer.from("baton-namespace"), Buffer.from(namespace)]]),
      }));
      await producer.send({ messages });

      const kafka = kafkaPlugin({ ...DEFAULTS, brokers: [broker.address], jobsTopic }, () => ({
        db,
      }));
      const plugins = await startPlugins([kafka], [], pino({ level: "silent" }));
      const stop = await startPluginLoops(plugins.all, { db, entrance, loops: counting.loops });
      own.after(() => stop().then(plugins.close));

      const refused = await readTopic(`${jobsTopic}.refused`, ({ length }) => length === 2);
      const reasons = refused.map(({ headerEntries }) => headerEntries.join()).sort();
      assert.match(reasons.join(), /wrong_home: .*installation "east".*home_unknown: /);
      await until(async () => (await west.jobList({})).items.length === 1);
    });

    for (const [name, bytesMax, code] of [
      ["is missing", undefined, /Unknown topic/],
      ["takes only smaller messages", 1_000, /MESSAGE_TOO_LARGE/],
    ] as const) {
      it(`keeps a bad message and goes on when the topic for them ${name}`, async (t) => {
        const [baton, jobsTopic] = [await anInstallation(t), await aTopic()];
        if (bytesMax !== undefined) await aTopic({ name: `${jobsTopic}.refused`, bytesMax });
        await baton.connect({ jobsTopic });
        const bad = Buffer.alloc(2_000, 0xff);

        await produce(jobsTopic, 0, job(1), bad, job(2));
        await until(async () => (await baton.setAside()).length > 0);
        await produce(jobsTopic, 0, job(3));

        await until(hasJobs(baton, 3));
        const [note] = await baton.setAside();
        assert.deepEqual(
          [note?.item, note?.content],
          [`message ${jobsTopic}/0/1`, `base64:${bad.toString("base64")}`],
        );
        assert.match(note?.reason ?? "", code);
        assert.equal(baton.log.join().includes("Create it"), bytesMax === undefined);
      });
    }

    it("copies a message that always times out, and submits those around it", async (t) => {
      const [baton, jobsTopic] = [await anInstallation(t), await aTopic()];
      await aTopic({ name: `${jobsTopic}.refused` });
      await baton.db.query(
        sql`create function time_out() returns trigger language plpgsql as 'begin raise query_canceled; end'`,
      );
      await baton.db.query(
        sql`create trigger time_out before insert on baton.job for each row when (new.input = '2') execute function time_out()`,
      );
      await produce(jobsTopic, 0, job(1), job(2), job(3));

      await baton.connect({ jobsTopic });

      const [refused] = await readTopic(`${jobsTopic}.refused`, () => true);
      assert.deepEqual([String(refused?.value), await baton.inputs()], [job(2), ["1", "3"]]);
    });

    it("submits a refused message when it is resent, and continues in a new group", async (t) => {
      const [baton, jobsTopic] = [await anInstallation(t), await aTopic()];
      const { operations, db } = baton;
      const kept = async () => (await operations.undeliveredList({})).items.map(({ id }) => id);
      await db.query(sql`alter table baton.job add constraint broken check (input <> '1')`);
      await produce(jobsTopic, 0, '{"task":"pay","input":1}');
      const stop = await baton.connect({ jobsTopic, group: `${jobsTopic}-a` });
      await until(async () => (await kept()).length === 1);
      await db.query(sql`alter table baton.job drop constraint broken`);

      await operations.undeliveredResend(await kept());
      await until(async () => (await kept()).length === 0);
      await stop();
      await db.query(sql`delete from baton.idempotency`);
      await baton.connect({ jobsTopic, group: `${jobsTopic}-b` });
      await produce(jobsTopic, 0, '{"task":"pay","input":2}');
      await until(hasJobs(baton, 2));

      assert.deepEqual(await baton.inputs(), ["1", "2"]);
      assert.equal(await topicGroup(db, jobsTopic), `${jobsTopic}-b`);
      await incidentNote(db, { kind: "database_restored", subjects: ["now"] });
      assert.equal(await topicGroup(db, jobsTopic), undefined);
    });

    it("continues where it has stopped without a group's offsets, and reports deleted messages", async (t) => {
      const [baton, jobsTopic] = [await anInstallation(t), await aTopic()];
      await produce(jobsTopic, 0, job(1), job(2));
      const stop = await baton.connect({ jobsTopic, group: `${jobsTopic}-a` });
      await until(hasJobs(baton, 2));
      await until(
        async () =>
          (await baton.db.query(sql`select from baton.kafka_offset where next_offset = 2`)).length >
          0,
      );
      await stop();
      await baton.db.query(sql`update baton.kafka_topic set jobs_group = 'expired'`);
      await produce(jobsTopic, 0, job(3), job(4));
      await admin.deleteRecords({
        topics: [{ name: jobsTopic, partitions: [{ partition: 0, offset: 3n }] }],
      });

      await baton.connect({ jobsTopic, group: `${jobsTopic}-b` });

      await until(hasJobs(baton, 3));
      assert.deepEqual(await baton.inputs(), ["1", "2", "4"]);
      assert.deepEqual(
        (await baton.setAside()).map(({ item }) => item),
        [`messages ${jobsTopic}/0/2-2`],
      );
    });

    it("takes the messages of a topic that was created again as new jobs", async (t) => {
      const [baton, jobsTopic] = [await anInstallation(t), await aTopic()];
      await baton.connect({ jobsTopic });
      await produce(jobsTopic, 0, job(1), job(2));
      await until(hasJobs(baton, 2));

      await admin.deleteTopics({ topics: [jobsTopic] });
      await aTopic({ name: jobsTopic });
      await produce(jobsTopic, 0, job(1), job(3), job(4));
      await until(hasJobs(baton, 5));

      assert.deepEqual(await baton.inputs(), ["1", "1", "2", "3", "4"]);
    });

    it("serves two upgraded installations, which share their group", async (t) => {
      const topics = [await aTopic(), await aTopic()];
      const both = [
        await anInstallation(t, { isUpgraded: true }),
        await anInstallation(t, { isUpgraded: true }),
      ];
      for (const [index, baton] of both.entries())
        await baton.connect({ jobsTopic: topics[index] });
      await until(async () => {
        const group = (await admin.describeGroups({ groups: ["baton"] })).get("baton");
        return group?.members.size === 2 && group.state.toUpperCase() === "STABLE";
      });

      for (const topic of topics)
        for (const partition of [0, 1]) await produce(topic, partition, job(partition));
      for (const baton of both) await until(hasJobs(baton, 2));

      assert.deepEqual(await Promise.all(both.map((baton) => baton.inputs())), [
        ["0", "1"],
        ["0", "1"],
      ]);
    });

    for (const isUpgraded of [true, false]) {
      it(`continues where 7599a007 has stopped, in ${isUpgraded ? "its" : "a new"} database`, async (t) => {
        const [baton, jobsTopic] = [await anInstallation(t, { isUpgraded }), await aTopic()];
        await produce(jobsTopic, 0, job("committed"), job("submitted"), job("new"));
        // A member as that release configures it. It has submitted one job more than it has committed.
        const old = new Consumer({ ...client(), groupId: "baton", maxWaitTime: 100 });
        t.after(() => old.close(true));
        const options = { mode: "committed", fallbackMode: "earliest", autocommit: false } as const;
        const stream = await old.consume({ topics: [jobsTopic], ...options });
        const first = await stream[Symbol.asyncIterator]().next();
        await first.value?.commit();
        await baton.operations.submit([
          { task: "pay", input: '"submitted"', idempotencyKey: `kafka/${jobsTopic}/0/1` },
        ]);

        await baton.connect({ jobsTopic });
        await until(async () => {
          const group = (await admin.describeGroups({ groups: ["baton"] })).get("baton");
          return group?.members.size === (isUpgraded ? 2 : 1);
        });
        await old.close(true);
        await until(hasJobs(baton, 2));

        assert.deepEqual(await baton.inputs(), ['"new"', '"submitted"']);
        assert.deepEqual(await baton.setAside(), []);
      });
    }

    it("signs in with SCRAM, and logs why another mechanism fails", async (t) => {
      const [baton, jobsTopic] = [await anInstallation(t), await aTopic()];
      const settings = { ...SCRAM_USER, brokers: [broker.scramAddress], jobsTopic };
      await produce(jobsTopic, 0, job(1));

      const stop = await baton.connect(settings);
      await until(() => baton.log.join().includes("UNSUPPORTED_SASL_MECHANISM"));
      await stop();
      await baton.connect({ ...settings, saslMechanism: "SCRAM-SHA-512" });
      await until(hasJobs(baton, 1));

      assert.ok(!baton.log.join().includes(SCRAM_USER.password));
    });
  });

  describe("event handlers", () => {
    it("get every message in each of two new installations, beside a missing topic and a bad message", async (t) => {
      const topic = await aTopic();
      const both = [await anInstallation(t), await anInstallation(t)];
      await produce(topic, 0, '{"order":"before the handler"}');
      for (const baton of both) {
        await baton.post("/metadata/workflow", SHIP);
        await handle(baton, topic);
        await handle(baton, "missing");
        await baton.connect();
      }
      await produce(topic, 1, '{"order":"a"}');
      for (const baton of both) await until(async () => (await shipped(baton)).length > 0);

      await produce(topic, 0, Buffer.from([0xff]), '{"order":"b","id":9007199254740993}');

      for (const baton of both) {
        await until(async () => (await shipped(baton)).length === 2);
        await until(async () => (await baton.setAside()).length === 2);
        assert.deepEqual(await shipped(baton), ["a", "b"]);
        assert.match((await baton.inputs("conductor-event")).join(), /"id":9007199254740993/);
        assert.deepEqual(
          (await baton.setAside()).map(({ item }) => item),
          [`message ${topic}/0/1 for default`, "topic missing"],
        );
      }
    });

    it("get what arrived on an unused partition while no server ran", async (t) => {
      const [baton, topic] = [await anInstallation(t), await aTopic()];
      await baton.post("/metadata/workflow", SHIP);
      await handle(baton, topic);
      const stop = await baton.connect();
      await produce(topic, 0, '{"order":"a"}');
      await until(async () => (await shipped(baton)).length === 1);
      await stop();

      // Dated back, so that only a committed offset finds it.
      const value = Buffer.from('{"order":"b"}');
      await producer.send({
        messages: [{ topic, partition: 1, value, timestamp: BigInt(Date.now() - 3_600_000) }],
      });
      await baton.connect();
      await until(async () => (await shipped(baton)).length === 2);

      assert.deepEqual(await shipped(baton), ["a", "b"]);
    });

    it("get the messages of EVENT tasks", async (t) => {
      const [baton, topic] = [await anInstallation(t), await aTopic()];
      await baton.post("/metadata/workflow", SHIP);
      await handle(baton, topic);
      await baton.connect();
      const tell = {
        name: "tell",
        taskReferenceName: "tell",
        type: "EVENT",
        sink: `kafka:${topic}`,
      };
      await baton.post("/metadata/workflow", {
        name: "paid",
        tasks: [{ ...tell, inputParameters: { order: "o-1" } }],
      });

      await baton.post("/workflow/paid", {});

      const [message] = await readTopic(topic, () => true);
      assert.partialDeepStrictEqual(JSON.parse(String(message?.value)), {
        order: "o-1",
        workflowType: "paid",
      });
      await until(async () => (await shipped(baton)).includes("o-1"));
    });
  });

  it("feeds a plain `baton server`, also after it was killed", async (t) => {
    const [stage, topic] = [aStage(t), await aTopic()];
    const environment = { BATON_KAFKA_BROKERS: broker.address };
    const server = await aServer(stage, databaseUrl(await aDatabaseConnection(stage)), {
      environment,
    });
    const post = async (url: string, payload: object): Promise<void> => {
      const request = {
        headers: { "content-type": "application/json" },
        body: JSON.stringify(payload),
      };
      assert.equal(
        (await fetch(`${server.origin}/api${url}`, { method: "POST", ...request })).status,
        200,
      );
    };
    const hasShipped = (order: string) => async (): Promise<boolean> =>
      (await (await fetch(`${server.origin}/api/v1/runs`)).text()).includes(`"${order}"`);
    await post("/metadata/workflow", SHIP);
    await handle({ post }, topic);
    await produce(topic, 0, '{"order":"o-1"}');
    await until(hasShipped("o-1"));

    await server.kill();
    await server.start();
    await produce(topic, 0, '{"order":"o-2"}');
    await until(hasShipped("o-2"));
  });

  it("asks the broker for a short session, so that a dead server's partitions move", async (t) => {
    const consumer = await openConsumer({ ...DEFAULTS, brokers: [broker.address] }, "session");
    t.after(() => consumer.close());
    // The library fills in what it sends.
    const sent = {};

    await consumer.joinGroup(sent);

    assert.partialDeepStrictEqual(sent, { sessionTimeout: 10_000 });
  });

  it("runs KAFKA_PUBLISH on the configured brokers only, and publishes status changes", async (t) => {
    const [stage, topic, statuses, jobs] = [
      aStage(t),
      await aTopic(),
      await aTopic(),
      await aTopic(),
    ];
    const environment = {
      ...{ BATON_KAFKA_BROKERS: broker.address, BATON_KAFKA_JOBS_TOPIC: jobs },
      ...{ BATON_KAFKA_PUBLISH: "true", BATON_CONDUCTOR_WORKFLOW_LISTENER: `kafka:${statuses}` },
    };
    const connection = await aDatabaseConnection(stage);
    const { origin } = await aServer(stage, databaseUrl(connection), { environment });
    /** @returns the execution at its end */
    const run = async (task: object): Promise<string> => {
      const tasks = [{ name: "tell", taskReferenceName: "tell", ...task }];
      const workflowDef = { name: "paid", tasks, workflowStatusListenerEnabled: true };
      const body = Buffer.from(JSON.stringify({ name: "paid", workflowDef, input: { n: 1 } }));
      const id = await (await fetch(`${origin}/api/workflow`, { method: "POST", body })).text();
      const read = async (path = "") => (await fetch(`${origin}/api/workflow/${id}${path}`)).text();
      await until(async () => !(await read("/status")).includes("RUNNING"));
      return read();
    };
    const publish = (more: object): Promise<string> => {
      const kafka_request = { bootStrapServers: broker.address, topic, value: { n: 1 }, ...more };
      const taskDefinition = { name: "tell", retryCount: 0 };
      return run({ type: "KAFKA_PUBLISH", taskDefinition, inputParameters: { kafka_request } });
    };

    const keySerializer = "org.apache.kafka.common.serialization.IntegerSerializer";
    const done = await publish({ key: 258, keySerializer, headers: { attempt: 2 } });

    assert.partialDeepStrictEqual(JSON.parse(done), { status: "COMPLETED", output: {} });
    const [message] = await readTopic(topic, () => true);
    assert.deepEqual(
      [message?.key.toString("hex"), String(message?.value), String(message?.headerEntries)],
      ["00000102", '{"n":1}', "attempt,2"],
    );
    const changes = await readTopic(statuses, (read) => read.length >= 3);
    const events: { eventType: string }[] = changes.map(({ value }) => JSON.parse(String(value)));
    // Each is a job of its own, so they arrive in any order.
    assert.partialDeepStrictEqual(Object.fromEntries(events.map((one) => [one.eventType, one])), {
      STARTED: { workflowName: "paid", payload: { input: { n: 1 } } },
      COMPLETED: { payload: { status: "COMPLETED" } },
      FINALIZED: { payload: { status: "COMPLETED" } },
    });
    assert.match(await publish({ bootStrapServers: broker.scramAddress }), /must name one of/);
    assert.match(await publish({ topic: jobs }), /topic of Baton's jobs/);
    assert.match(await publish({ topic: statuses }), /reserved for a status listener/);
    assert.match(
      await run({ type: "EVENT", sink: `kafka:x:${statuses}` }),
      /reserved for a status/,
    );
    assert.match(await publish({ value: null }), /Missing Kafka value/);
  });

  it("fails passes while the broker is down, then loses no event and no job", async (t) => {
    const [baton, jobsTopic, eventsTopic] = [
      await anInstallation(t),
      await aTopic(),
      "created-by-the-broker",
    ];
    await baton.connect({ eventsTopic, jobsTopic });
    await produce(jobsTopic, 0, job("before"));
    await until(hasJobs(baton, 1));
    const { passCount, failedCount } = baton.loop("kafka_intake");
    await until(async () => baton.loop("kafka_intake").passCount >= passCount + 3);

    await broker.kill();
    await baton.operations.submit([{ task: "pay", input: '"during"' }]);
    await until(() => baton.loop("kafka_intake").failedCount >= failedCount + 2);
    await broker.start({ createsTopics: true });
    // It may be sent several times while the broker starts.
    const after = job("after", { idempotencyKey: "after" });
    await until(() =>
      produce(jobsTopic, 0, after).then(
        () => true,
        () => false,
      ),
    );
    await until(hasJobs(baton, 3));

    assert.deepEqual(await baton.inputs(), ['"after"', '"before"', '"during"']);
    await until(async () => (await admin.listTopics()).includes(eventsTopic));
    await readTopic(eventsTopic, (read) => new Set(read.map(({ key }) => String(key))).size === 3);
    assert.deepEqual(await baton.setAside(), []);
  });
});
