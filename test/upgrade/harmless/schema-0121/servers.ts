import { freePorts } from "../../../../packages/server/src/local-cluster/free-ports.ts";
import { aPool } from "../../../../packages/server/test/a-pool.ts";
import { databaseUrl } from "../../../../packages/server/test/database.ts";
import { startTestPostgres } from "../../../../packages/server/test/run-postgres.ts";
import { aPodman, BUSYBOX_IMAGE } from "../../../a-podman.ts";
import { aRegistry, CREDENTIALS } from "../../../containers/a-registry.ts";
import { same, workOnContainers } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";

export const SERVERS: HarmlessPrograms = {
  "the scheduling metrics count one job that has waited for a worker": {
    rows: ["`scheduling_attempts_total"],
    isUnmixed: true,
    outcome: ["1", "1"],
    async run(shared) {
      const [port] = await freePorts(1);
      const site = await shared.withOwnServer({ BATON_METRICS_PORT: String(port) });
      const job = await site.client.enqueue(same(site), 1);
      await site.work({ tasks: [same(site)] });
      await site.endOfJob(job);
      const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      const series = [
        /scheduling_attempts_total.*"assigned".* (\d+)/,
        /scheduling_latency_seconds_count.* (\d+)/,
      ];
      return series.map((one) => one.exec(text)?.[1]);
    },
  },
  "a plugin fills in an option that a submit has left unset": {
    rows: ["A plugin's enqueue middleware"],
    isUnmixed: true,
    outcome: [10, 2],
    async run(site) {
      const { client } = await site.withOwnServer({
        BATON_PLUGINS: site.programFile("schema-0121/plugin-program.ts"),
      });
      const jobs = [
        await client.enqueue("idle"),
        await client.enqueue("idle", null, { maxAttempts: 2 }),
      ];
      return Promise.all(jobs.map(async (job) => (await job.get()).maxAttempts));
    },
  },
  "a running job outlasts a crash of PostgreSQL that loses no commit": {
    rows: ["Servers go on after an asynchronous failover"],
    isUnmixed: true,
    outcome: { result: "done", effects: ["begin"] },
    async run(shared) {
      const postgres = await startTestPostgres({
        synchronous_commit: "on",
        restart_after_crash: "on",
      });
      shared.stage.after(() => postgres.stop());
      const site = await shared.withOwnServer({ DATABASE_URL: databaseUrl(postgres.connection) });
      const recovered = Promise.withResolvers<string>();
      const run = () => {
        site.effects.push("begin");
        return recovered.promise;
      };
      await site.work({ tasks: [same(site, { run })] });
      const job = await site.client.enqueue("same");
      await site.until("the handler", () => site.effects[0]);
      const pool = aPool(site.stage, postgres.connection);
      const checkpointer = async (): Promise<number | undefined> =>
        (await pool.query("select pid from pg_stat_activity where backend_type = 'checkpointer'"))
          .rows[0]?.pid;
      // When one of its processes dies, PostgreSQL ends the others, and recovers from its log.
      const pid = await site.until("the checkpointer", checkpointer);
      process.kill(pid, "SIGKILL");
      await site.until("the recovery", () =>
        checkpointer().then(
          (now) => now !== pid,
          () => false,
        ),
      );
      recovered.resolve("done");
      return { result: await job.result(), effects: site.effects };
    },
  },
  "a cancelled container gets SIGTERM, and a missing image ends its job in the first attempt": {
    rows: ["`docker stop` and", "A container job ends"],
    needs: "Podman",
    isUnmixed: true,
    outcome: { ends: ["cancelled", "dead (image_not_found)"], hasTidiedUp: true, attemptCount: 1 },
    async run(site) {
      const { client } = site;
      const [podman, registry] = [await aPodman(site.stage), await aRegistry(site.stage)];
      await workOnContainers(site, { BATON_TASKS_CONTAINER_SOCKET: podman.socket });
      const command = [
        "sh",
        "-c",
        "trap 'echo tidied up; exit 1' TERM; echo ready; while :; do sleep 1; done",
      ];
      const running = await client.enqueue("container", { image: BUSYBOX_IMAGE, command });
      const hasLogged = async (line: string) =>
        (await Array.fromAsync(running.logs())).some(({ message }) => message === line);
      await site.until("the container", () => hasLogged("ready"));
      await running.cancel();
      const missing = await client.enqueue("container", {
        image: `${registry}/absent:1`,
        registry: CREDENTIALS,
      });
      return {
        ends: [await site.endOfJob(running), await site.endOfJob(missing)],
        hasTidiedUp: await site.until("the container's last line", () => hasLogged("tidied up")),
        attemptCount: (await missing.get()).attempts.length,
      };
    },
  },
};
