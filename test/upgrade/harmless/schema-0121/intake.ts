import { createHmac, randomUUID } from "node:crypto";
import path from "node:path";

import type * as Sdk from "@baton/sdk";

import { analyse, same, submitTable } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

/** @returns a function that delivers a signed body, and gives the status of the answer */
async function aWebhook(site: Site, target: Partial<Parameters<Sdk.Client["webhooks"]["put"]>[0]>) {
  const key = "a long random key of the sender";
  await site.client.secrets.set("sender", key, { tasks: ["webhook:hook"] });
  await site.client.webhooks.put({
    name: "hook",
    scheme: "github",
    secrets: ["sender"],
    ...target,
  });
  return async (body: object): Promise<number> => {
    const signature = createHmac("sha256", key).update(JSON.stringify(body)).digest("hex");
    const headers = {
      "x-hub-signature-256": `sha256=${signature}`,
      "x-github-event": "push",
      "x-github-delivery": randomUUID(),
    };
    return (await site.http(`POST /webhooks/${site.namespace}/hook`, body, headers)).status;
  };
}

export const INTAKE: HarmlessPrograms = {
  "a client posts a cron job for each of two regions, and repeats one call": {
    rows: ["A cron job that is posted again"],
    isUnmixed: true,
    outcome: { scheduleCount: 2 },
    async run(site) {
      for (const region of ["east", "east", "west"])
        await site.http("POST /api/jobs", {
          name: "idle",
          type: "cron",
          schedule: "0 3 * * *",
          payload: { region },
        });
      return { scheduleCount: (await Array.fromAsync(site.client.schedules.list())).length };
    },
  },
  "a debounced call that comes while the previous job runs gets a job of its own": {
    rows: ["A debounced job"],
    outcome: ["first", "second"],
    async run(site) {
      const submitted = Promise.withResolvers<void>();
      const run = async (text: string) => {
        site.effects.push(text);
        await submitted.promise;
        return text;
      };
      await site.work({ tasks: [site.sdk.task({ name: "index", run })] });
      const submit = (text: string) =>
        site.client.enqueue("index", text, { debounce: { key: "page", delayMs: 1 } });
      const first = await submit("first");
      await site.until("the handler", () => site.effects[0]);
      const second = await submit("second");
      submitted.resolve();
      return [await site.endOfJob(first), await site.endOfJob(second)];
    },
  },
  "a webhook takes a small input from a body just above the payload limit": {
    rows: ["A webhook takes 64 KiB more"],
    isUnmixed: true,
    outcome: 200,
    async run(site) {
      const deliver = await aWebhook(site, { task: "idle", input: "${body.id}" });
      return deliver({ id: 7, diff: "x".repeat(1024 * 1024) });
    },
  },
  "two events of one order start one run through a webhook, and another order starts its own": {
    rows: ["A webhook answers 409"],
    isUnmixed: true,
    outcome: { statuses: [200, 200, 200], runCount: 2 },
    async run(site) {
      await site.client.workflows.put({ name: "order", steps: { only: { pass: 1 } } });
      const deliver = await aWebhook(site, {
        workflow: "order",
        idempotencyKey: "${body.order}",
        input: "${body.order}",
      });
      const statuses: number[] = [];
      for (const [event, order] of ["a", "a", "b"].entries())
        statuses.push(await deliver({ event, order }));
      return { statuses, runCount: (await Array.fromAsync(site.client.runs.list())).length };
    },
  },
  "a table of jobs has units as the data of its first row": {
    rows: ["`baton submit --file` takes a row of units"],
    isUnmixed: true,
    outcome: [
      { unit: "kg", currency: "$", price: null },
      { unit: "l", currency: "€", price: 3 },
    ],
    run: (site) => submitTable(site, "unit,currency,price\nkg,$,\nl,€,3\n"),
  },
  "data_analysis counts the rows of a file that has only its header": {
    rows: ["`data_analysis` succeeds"],
    isUnmixed: true,
    outcome: [{ n: 0 }],
    run: (site) => analyse(site, "name,age\n", "select count(*)::int as n from data"),
  },
  "a YAML dialog takes a no-break space inside a text": {
    rows: ["The dashboard's YAML dialogs"],
    isUnmixed: true,
    outcome: { description: "up to 5\u00A0kg" },
    async run({ tree }) {
      const { readYaml }: { readYaml: (text: string) => object } = await import(
        path.join(tree, "packages/dashboard/src/json/yaml-text.ts")
      );
      return readYaml("description: up to 5\u00A0kg\n");
    },
  },
  "a channel keeps the capital letters of its name": {
    rows: ["A channel whose `kind`"],
    outcome: ["slack Ops"],
    async run({ client }) {
      await client.channels.apply({
        channels: [{ name: "Ops", kind: "slack", url: "http://127.0.0.1/Hook" }],
        rules: [],
      });
      return (await client.channels.list()).channels.map(({ kind, name }) => `${kind} ${name}`);
    },
  },
  "an input has data named tx": {
    rows: ["A transaction in an input"],
    outcome: { tx: { hash: "0xabc", query: "balance" } },
    async run(site) {
      await site.work({ tasks: [same(site)] });
      const jobs = await site.client.enqueueMany("same", [
        { tx: { hash: "0xabc", query: "balance" } },
      ]);
      return jobs[0]?.result();
    },
  },
};
