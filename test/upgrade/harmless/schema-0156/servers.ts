import { databaseUrl } from "../../../../packages/server/test/database.ts";
import { aDebianPostgres, runClient } from "../../../../packages/server/test/debian-postgres.ts";
import { onServer, startTestPostgres } from "../../../../packages/server/test/run-postgres.ts";
import { aKubernetes } from "../../../a-kubernetes.ts";
import { endsOfTask, same, workOnContainers } from "../jobs.ts";
import { aBroker } from "../kafka.ts";
import type { HarmlessPrograms } from "../program.ts";

export const SERVERS: HarmlessPrograms = {
  "an operator removes a setting from the only server, to return to its default": {
    rows: ["Each server applies its own defaults"],
    isUnmixed: true,
    outcome: { withSetting: 413, withoutSetting: 201 },
    async run(site) {
      const job = { task: "idle", input: "x".repeat(100_000) };
      const first = await site.withOwnServer({ BATON_PAYLOAD_BYTES_MAX: "65536" });
      const { status: withSetting } = await first.http("POST /api/v1/jobs", job);
      await first.server.stop();
      const second = await site.withOwnServer({ DATABASE_URL: first.server.databaseUrl });
      return { withSetting, withoutSetting: (await second.http("POST /api/v1/jobs", job)).status };
    },
  },
  "Baton is installed in a database whose changes are all captured": {
    rows: ["A first migration runs under a publication"],
    isUnmixed: true,
    outcome: { isMigrated: true },
    async run(site) {
      const postgres = await startTestPostgres({
        wal_level: "logical",
        max_wal_senders: "1",
        max_replication_slots: "1",
      });
      site.stage.after(() => postgres.stop());
      await onServer(postgres.connection, async (client) => {
        await client.query("create publication everything for all tables");
        await client.query("select pg_create_logical_replication_slot('capture', 'pgoutput')");
      });
      const { exitCode } = await site.baton(["migrate"], {
        DATABASE_URL: databaseUrl(postgres.connection),
      });
      return { isMigrated: exitCode === 0 };
    },
  },
  "a URL without sslmode reaches a PostgreSQL that offers TLS, but not to this role": {
    rows: ["A URL without `sslmode`"],
    needs: "PostgreSQL of Debian",
    isUnmixed: true,
    outcome: 0,
    async run(site) {
      const { url } = await aDebianPostgres(site.stage, { hasTls: true });
      await runClient("psql", [url, "-c", "create role plain_only superuser login"]);
      return (
        await site.baton(["migrate"], { DATABASE_URL: url.replace("postgres@", "plain_only@") })
      ).exitCode;
    },
  },
  "a pod of a strict worker returns valid UTF-8 that contains U+FFFD": {
    rows: [],
    needs: "Kubernetes",
    isUnmixed: true,
    outcome: "caf\uFFFD",
    async run(site) {
      const { aNode } = await import("../../../containers/a-node.ts");
      const cluster = await aKubernetes(site.stage);
      const node = await aNode(site.stage, cluster);
      await workOnContainers(site, {
        BATON_STRICT: "true",
        BATON_TASKS_CONTAINER_RUNNER: "kubernetes",
        BATON_TASKS_CONTAINER_KUBECONFIG: cluster.kubeconfig,
      });
      const job = await site.client.enqueue("container", {
        image: "localhost/tool:1",
        resultFrom: "file",
      });
      await (await node.schedule(job.id)).exit({ exitCode: 0, message: '"caf\uFFFD"' });
      const end = await site.endOfJob(job);
      return end instanceof Object && "result" in end ? end.result : end;
    },
  },
  "a Kafka batch that unpacks to 5 MB runs, and its refused message is resent whole": {
    rows: ["Refused broker messages", "Kafka batches of any size"],
    needs: "Kafka",
    isUnmixed: true,
    outcome: { taken: Array(9).fill(500_000), resent: [500_000] },
    async run(shared) {
      const { settings, produce } = await aBroker(shared);
      const site = await shared.withOwnServer(settings);
      const count = (name: string) =>
        site.work({ tasks: [same(site, { name, run: (text: string) => text.length })] });
      await count("known");
      const input = "x".repeat(500_000);
      await produce(
        site,
        Array.from({ length: 10 }, (_, at) => ({ task: at < 9 ? "known" : "late", input })),
      );
      const taken = await endsOfTask(site, "known", 9);
      const { undelivered } = site.client;
      const { id } = await site.until(
        "the refusal",
        async () => (await Array.fromAsync(undelivered.list()))[0],
      );
      await count("late");
      await undelivered.resend([id]);
      return { taken, resent: await endsOfTask(site, "late", 1) };
    },
  },
};
