/** This release has no namespaces, so each program has a task of another name. */
import { z } from "zod";

import { same } from "./jobs.ts";
import type { HarmlessPrograms } from "./program.ts";

const TEMPLATE = "${name}, ${secrets.x}, $${price} and ${secret}";

export const SCHEMA_0001: HarmlessPrograms = {
  "an input has placeholders that resemble a reference to a secret": {
    rows: ["`${secret.x}` in an input"],
    outcome: TEMPLATE,
    async run(site) {
      await site.work({ tasks: [same(site, { name: "render" })] });
      return site.endOfJob(site.client.enqueue("render", TEMPLATE));
    },
  },
  "a page on another port of localhost submits a job": {
    rows: ["HTTP accepts any `Host`"],
    isUnmixed: true,
    outcome: 201,
    run: async (site) =>
      (await site.http("POST /api/v1/jobs", { task: "idle" }, { origin: "http://localhost:3000" }))
        .status,
  },
  "REST submits an input that the task's validator completes, converts and strips": {
    rows: ["Input that violates"],
    outcome: { width: 320, format: "png" },
    async run(site) {
      const input = z.object({ width: z.coerce.number(), format: z.string().default("png") });
      await site.work({ tasks: [same(site, { name: "resize", input })] });
      const { status, body } = await site.http("POST /api/v1/jobs", {
        task: "resize",
        input: { width: "320", note: "new" },
      });
      return status === 201 ? site.endOfJob(body) : body.code;
    },
  },
  "a task carries options of the application's own": {
    rows: ["`createClient`, `createWorker` and `task`"],
    outcome: 7,
    async run(site) {
      await site.work({ tasks: [same(site, { name: "owned", owner: "ops", title: "Owned" })] });
      return site.endOfJob(site.client.enqueue("owned", 7));
    },
  },
  "POST /job waits for the worker of a known task": {
    rows: ["`POST /job` returns 404"],
    outcome: ["a"],
    async run(site) {
      await site.client.tasks.put({ name: "print" });
      const { body } = await site.http("POST /job", { task: "print", args: ["a"] });
      await site.work({ tasks: [same(site, { name: "print" })] });
      return site.endOfJob({ id: body.job_id });
    },
  },
};
