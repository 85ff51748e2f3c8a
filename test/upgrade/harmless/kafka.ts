/** A Kafka broker with a topic of jobs, for one execution of a program. */
import { aKafka } from "../../../packages/server/test/a-kafka.ts";
import type { Site } from "./site.ts";

export async function aBroker(site: Site) {
  const { Admin, Producer } = await import("@platformatic/kafka");
  const { address } = await aKafka(site.stage);
  const options = { clientId: "test", bootstrapBrokers: [address], retries: 200, retryDelay: 250 };
  const [admin, producer] = [new Admin(options), new Producer(options)];
  site.stage.after(() => Promise.all([admin.close(), producer.close()]));
  const topics = ["jobs", "jobs.refused", "payments"];
  await admin.createTopics({ topics, partitions: 1, replicas: 1 });
  await site.until("the topics", () =>
    producer.metadata({ topics, forceUpdate: true }).catch(() => undefined),
  );
  return {
    settings: { BATON_KAFKA_BROKERS: address, BATON_KAFKA_JOBS_TOPIC: "jobs" },
    /** Sends the jobs as one compressed batch. */
    produce: async ({ namespace }: Site, jobs: readonly object[]): Promise<void> => {
      const headers = new Map([[Buffer.from("baton-namespace"), Buffer.from(namespace)]]);
      const messages = jobs.map((job) => ({
        topic: "jobs",
        headers,
        value: Buffer.from(JSON.stringify(job)),
      }));
      await producer.send({ messages, compression: "gzip" });
    },
  };
}
