import type * as Sdk from "@baton/sdk";

import { decline, start } from "../functions.ts";
import { RETRY_AT_ONCE } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";

const limits = [{ key: "${input.account}", ordered: true }];

export const ORDER: HarmlessPrograms = {
  "a key for one task learns how to redrive the declined job that blocks its next one": {
    rows: ["The command of a wait reason", "Wait reasons name the jobs of other tasks"],
    outcome: "baton dlq redrive DEAD",
    async run(site) {
      await site.work({ tasks: [site.sdk.task({ name: "book", limits, run: decline(site) })] });
      const client = site.connect(await site.key("submitter", { tasks: ["book"] }));
      const dead = await client.enqueue("book", { account: "a" });
      await site.endOfJob(dead);
      const next = await client.enqueue("book", { account: "a" });
      const command = await site.until("a wait reason that names the dead job", async () => {
        const { holds } = await next.get();
        return holds.find((hold) => hold.command?.includes(dead.id))?.command;
      });
      return command.replace(dead.id, "DEAD").replace(` --namespace ${site.namespace}`, "");
    },
  },
  "a withdrawal waits behind the dead deposit of a run until the run is retried": {
    rows: ["A run's jobs wait behind its own dead job"],
    outcome: "succeeded: deposit, withdrawal",
    async run(site) {
      let isClosed = true;
      const run = ({ kind }: { kind: string }) => (isClosed ? decline(site) : site.effect(kind))();
      await site.work({ tasks: [site.sdk.task({ name: "book", limits, run })] });
      const id = await start(site, (ctx) =>
        ctx.call("deposit", "book", { account: "a", kind: "deposit" }).catch((cause: unknown) => {
          throw new Error("The deposit has failed.", { cause });
        }),
      );
      await site.endOfRun(id);
      isClosed = false;
      const withdrawal = await site.client.enqueue("book", { account: "a", kind: "withdrawal" });
      await site.client.runs.retry(id);
      await site.endOfJob(withdrawal);
      return site.endOfRun(id);
    },
  },
  "a batch handler reads its items, and leaves them all for a retry while its provider is down": {
    rows: ["A batch handler that only reads its items"],
    outcome: ["ada", "bob"],
    async run(site) {
      const mail = site.sdk.task({
        name: "mail",
        retry: RETRY_AT_ONCE,
        batch: { size: 2 },
        run(items: Sdk.BatchItem<string, string>[]) {
          const accepted = items.filter(({ job }) => job.attempt > 1).map(({ input }) => input);
          for (const item of items) if (accepted.includes(item.input)) item.succeed(item.input);
        },
      });
      await site.work({ tasks: [mail] });
      const jobs = await site.client.enqueueMany("mail", ["ada", "bob"]);
      return Promise.all(jobs.map((job) => site.endOfJob(job)));
    },
  },
};
