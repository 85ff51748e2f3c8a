/** The body of `POST /api/jobs` on the jobs topic of a real broker. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient } from "@baton/sdk";
import { Admin, Producer } from "@platformatic/kafka";

import { aKafka, kafkaMissing } from "./a-kafka.ts";
import { aServer } from "./cli.ts";
import { testCleanup } from "./suite.ts";
import { until } from "./until.ts";

const topic = "jobs";
const CRON = { name: "example-job", type: "cron", schedule: "0 * * * *", priority: 1 };

it(
  "a server takes the requests of a partition in order",
  { skip: await kafkaMissing() },
  async (t) => {
    const cleanup = testCleanup(t);
    const broker = await aKafka(cleanup);
    const options = {
      clientId: "test",
      bootstrapBrokers: [broker.address],
      retries: 40,
      retryDelay: 250,
    };
    const [admin, producer] = [new Admin(options), new Producer(options)];
    cleanup.after(() => Promise.all([admin.close(), producer.close()]));
    await admin.createTopics({ topics: [topic, `${topic}.refused`], partitions: 1, replicas: 1 });
    const { address } = await aServer(cleanup, {
      BATON_KAFKA_BROKERS: broker.address,
      BATON_KAFKA_JOBS_TOPIC: topic,
    });
    const client = createClient({ address });
    cleanup.after(() => client.close());
    const bodies = [
      CRON,
      { ...CRON, schedule: "7 * * * *", on_conflict: "replace" },
      { name: "pay", payload: 1 },
    ];

    await producer.send({
      messages: bodies.map((body) => ({ topic, value: Buffer.from(JSON.stringify(body)) })),
    });

    await until(async () => (await client.tasks.list()).some(({ name }) => name === "pay"));
    assert.match(JSON.stringify((await client.schedules.get("example-job")).rule), /7 \* \* \* \*/);
  },
);
