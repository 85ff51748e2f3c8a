import { analyse, RETRY_AT_ONCE, same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";

class Tags extends Set<string> {
  toJSON(): string[] {
    return [...this];
  }
}

export const JOBS: HarmlessPrograms = {
  "an input has a Set with toJSON, a Date and a URL": {
    rows: ["A `Set`, `Map`"],
    outcome: [["a"], "1970-01-01T00:00:00.000Z", "https://example.com/"],
    async run(site) {
      await site.work({ tasks: [same(site)] });
      return site.endOfJob(
        site.client.enqueue("same", [new Tags(["a"]), new Date(0), new URL("https://example.com")]),
      );
    },
  },
  "a filter without conditions cancels every job": {
    rows: ["A cancel or redrive accepts"],
    outcome: "cancelled",
    async run(site) {
      const job = await site.client.enqueue("idle");
      await site.client.cancelMany({});
      return site.endOfJob(job);
    },
  },
  "healthy jobs that are lost together all succeed on the next worker": {
    rows: ["Jobs that are lost together"],
    outcome: [1, 2, 3],
    async run(site) {
      const hang = () => new Promise(site.effect("begin"));
      const worker = await site.work({ tasks: [same(site, { run: hang })] });
      const jobs = await site.client.enqueueMany("same", [1, 2, 3], { retry: RETRY_AT_ONCE });
      await site.until("the handlers", () => site.effects.length === 3);
      await worker.stop();
      await site.work({ tasks: [same(site)] });
      return Promise.all(jobs.map((job) => site.endOfJob(job)));
    },
  },
  "errors of one cause form one group, although their messages name other orders": {
    rows: ["Errors are grouped"],
    outcome: ["same declined 2"],
    async run(site) {
      const run = (order: number) =>
        Promise.reject(new site.sdk.Fatal(`Order ${order} was declined.`, { code: "declined" }));
      await site.work({ tasks: [same(site, { run })] });
      for (const order of [7, 4711]) await site.endOfJob(site.client.enqueue("same", order));
      return (await site.client.errors()).groups.map(
        ({ task, code, count }) => `${task} ${code} ${count}`,
      );
    },
  },
  "data_analysis keeps NA and 1,5 in columns of text": {
    rows: ["`data_analysis` skips"],
    isUnmixed: true,
    outcome: [
      { id: 1, country: "NA", seats: "1,5" },
      { id: 2, country: "PT", seats: "2,4,6" },
    ],
    run: (site) =>
      analyse(
        site,
        'id,country,seats\n1,NA,"1,5"\n2,PT,"2,4,6"\n',
        "select * from data order by id",
      ),
  },
  "schedules name their zones by unambiguous abbreviations": {
    rows: ["Ambiguous zones"],
    outcome: [12, 10, 3],
    run: ({ client }) =>
      Promise.all(
        ["GMT", "CET", "JST"].map(async (timeZone) => {
          const rule = { cron: "0 12 * * *", timeZone, startAt: "2090-07-01T00:00:00Z" };
          return (
            await client.schedules.put({ name: timeZone, task: "idle", ...rule })
          ).nextAt?.getUTCHours();
        }),
      ),
  },
  "a crontab with CRON_TZ is imported on a machine in another zone": {
    rows: ["Imported crontab lines"],
    isUnmixed: true,
    outcome: [3],
    async run(site) {
      await site.client.tasks.put({ name: "shell" });
      const file = site.file("crontab.txt", "CRON_TZ=Asia/Tokyo\n0 12 * * * /bin/true\n");
      await site.baton(["import", "crontab", file], { TZ: "America/New_York" });
      return (await Array.fromAsync(site.client.schedules.list())).map(({ nextAt }) =>
        nextAt?.getUTCHours(),
      );
    },
  },
};
