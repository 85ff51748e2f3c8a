import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { builtInTasks } from "@baton/tasks";
import { Ajv2020 } from "ajv/dist/2020.js";

import { readCronJob } from "./cron-job.ts";

function read(container: object, spec: object = {}, pod: object = {}) {
  const template = {
    spec: { containers: [{ name: "c", image: "report:1.2", ...container }], ...pod },
  };
  const manifest = {
    metadata: { name: "report", namespace: "shop" },
    spec: { schedule: "0 3 * * ?", jobTemplate: { spec: { backoffLimit: 2, template } }, ...spec },
  };
  return readCronJob(manifest, { prefix: "" });
}

describe("a CronJob", () => {
  it("becomes a schedule whose input the task container takes", () => {
    const job = read(
      {
        command: ["sh", "-c", "report $(DAY) $$(DAY) $(date) ${HOME}"],
        env: [
          { name: "DAY", value: "today" },
          { name: "KEY", valueFrom: { secretKeyRef: { name: "db", key: "password" } } },
        ],
        resources: { limits: { cpu: "500m", memory: "1Gi" } },
      },
      { timeZone: "Europe/Berlin", concurrencyPolicy: "Replace", suspend: true },
      { nodeSelector: { disk: "ssd" }, securityContext: {}, dnsPolicy: "ClusterFirst" },
    );

    assert.ok(job.kind === "schedule");
    assert.partialDeepStrictEqual(job, {
      entry: {
        name: "shop:report",
        rule: { cron: "0 3 * * *", timeZone: "Europe/Berlin" },
        policy: { overlap: "cancel_running" },
        job: {
          maxAttempts: 3,
          input: {
            command: ["sh", "-c", "report today $(DAY) $(date) $${HOME}"],
            env: { DAY: "today", KEY: "${secret.db-password}" },
            ...{ cpus: 0.5, memoryMegabytes: 1_024, pull: "if_missing" },
          },
        },
      },
      isSuspended: true,
    });
    assert.deepEqual([job.ignored, job.secrets], [["nodeSelector"], ["db-password"]]);
    const tasks = builtInTasks({ container: { allowedImages: ["*"], socket: "/nonexistent" } });
    const fits = new Ajv2020({ strict: false }).compile(
      tasks.find(({ name }) => name === "container")?.inputSchema ?? false,
    );
    assert.ok(fits(JSON.parse(JSON.stringify(job.entry.job.input))), JSON.stringify(fits.errors));
  });

  const rules = {
    "@every 1h30m": { every: { intervalMs: 5_400_000 } },
    "0 0 */2 * 1": { cron: "0 0 1-31/2 * 1" },
    "CRON_TZ=UTC 0 6 * * *": { cron: "CRON_TZ=UTC 0 6 * * *" },
  };
  for (const [schedule, rule] of Object.entries(rules)) {
    it(`keeps the meaning of ${schedule}`, () => {
      assert.partialDeepStrictEqual(read({}, { schedule }), { entry: { rule } });
    });
  }

  const refused = {
    envFrom: { envFrom: [{ configMapRef: { name: "a" } }] },
    volumeMounts: { volumeMounts: [{ name: "data", mountPath: "/data" }] },
    "valueFrom.secretKeyRef": {
      env: [{ name: "A", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } }],
    },
    "resources.limits": { resources: { limits: { memory: "much" } } },
  };
  for (const [field, container] of Object.entries(refused)) {
    it(`is refused for ${field}`, () => {
      const job = read(container);

      assert.ok(
        job.kind === "problems" && job.problems[0]?.field.endsWith(field),
        JSON.stringify(job),
      );
    });
  }
});
