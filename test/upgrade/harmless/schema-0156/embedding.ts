import { embed } from "../embed.ts";
import { same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";
import { anOutbox, inTransaction, relay } from "../transaction.ts";

export const EMBEDDING: HarmlessPrograms = {
  "an embedding application writes to the outbox of another database, and starts its relay later": {
    rows: ["An embedding application writes entries"],
    isUnmixed: true,
    outcome: "receipt",
    async run(site) {
      const tasks = [site.sdk.task({ name: "receipt", run: site.effect("receipt") })];
      const baton = await embed(site, { databaseUrl: (await site.database()).url, tasks });
      const { pool } = await anOutbox(site);
      await inTransaction(pool, (tx) => baton.enqueue("receipt", null, { tx }));
      relay(site, pool, { address: baton.address });
      return site.until("the job", () => site.effects[0]);
    },
  },
  "an open request of an embedding application gets its job done after SIGTERM": {
    rows: ["Embedded servers take most connections"],
    isUnmixed: true,
    outcome: { exitCode: 0, stdout: "sent" },
    async run(site) {
      const args = [
        site.programFile("schema-0156/shutdown-program.ts"),
        (await site.database()).url,
      ];
      const { exitCode, stdout } = await site.node(args, {
        BATON_ADDRESS: undefined,
        BATON_API_KEY: undefined,
      });
      return { exitCode, stdout };
    },
  },
  "two embedding applications with their own schemas and queues have a task of one name": {
    rows: ["Embedding applications with different names"],
    isUnmixed: true,
    outcome: ["shop", "blog"],
    async run(site) {
      const { url } = await site.database();
      const results: unknown[] = [];
      for (const source of ["shop", "blog"]) {
        const databaseUrl = `${url}&options=${encodeURIComponent(`-c search_path=${source}`)}`;
        const tasks = [same(site, { name: "sweep", run: () => source })];
        const baton = await embed(site, { databaseUrl, source, tasks, queues: [source] });
        results.push(await (await baton.enqueue("sweep", null, { queue: source })).result());
      }
      return results;
    },
  },
  "a mount serves tasks whose names have dots, spaces and slashes": {
    rows: ["A mount normalises paths"],
    outcome: [200, 200, 200],
    async run(site) {
      const baton = await embed(site, { ...site.connection, url: site.server.origin });
      const mount = baton.fetchDashboard({ path: "/admin", authorize: () => true });
      return Promise.all(
        ["mail.v2", "mail/send now", "pages 1..9"].map(async (name) => {
          await baton.tasks.put({ name });
          const route = `/admin/api/v1/tasks/${encodeURIComponent(name)}?namespace=${site.namespace}`;
          const response = await mount(new Request(`http://localhost${route}`));
          await response.text();
          return response.status;
        }),
      );
    },
  },
};
