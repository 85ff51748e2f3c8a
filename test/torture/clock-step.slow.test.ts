/**
 * The clock of PostgreSQL's machine is set forward or back while three servers run jobs, at the moment in which one of them
 * dies with its worker. What died starts again; nothing else does.
 */
import assert from "node:assert/strict";
import { test } from "node:test";

import { aClient } from "../a-site.ts";
import { aServer, type ServerProcess } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { aSteeredWorker } from "../steered-worker.ts";
import { aSteppablePostgres, fakeTimeLibrary } from "../steppable-postgres.ts";

/** Of the workers that die. */
const DYING_LEASE_MS = 7_000;
const DAY_S = 24 * 60 * 60;

test("PostgreSQL's clock is set", async (t) => {
  const library = fakeTimeLibrary();
  if (library === undefined) return t.skip("libfaketime is missing and cannot be installed here");
  const stage = aStage(t);
  const postgres = await aSteppablePostgres(stage, library);
  const first = await aServer(stage, postgres.url, { name: "first" });
  const second = await aServer(stage, postgres.url, { name: "second" });
  const client = aClient(stage, second.address);
  const aWorkerAt = ({ address }: ServerProcess, task: string, lease = {}) =>
    aSteeredWorker(stage, { address, name: task, tasks: [task], ...lease });
  const jobIds: string[] = [];
  for (const server of [first, second]) {
    const task = `healthy-${jobIds.length}`;
    const worker = await aWorkerAt(server, task);
    jobIds.push((await client.enqueue(task)).id);
    await worker.next("started");
  }
  const healthy = async () => {
    const jobs = await Promise.all(jobIds.map((id) => client.getJob(id)));
    const servers = (await client.servers()).filter(({ isAlive }) => isAlive);
    return {
      attempts: jobs.map(({ state, attempts }) => `${attempts.length} ${state}`),
      servers: servers.map(({ id, name }) => `${id} ${name}`).sort(),
    };
  };
  const atStart = await healthy();

  for (const [what, fromS, toS] of [
    ["6 s forward", 0, 6],
    ["6 s back", 6, 0],
    ["a day forward", 0, DAY_S],
    ["a day back", 0, -DAY_S],
  ] as const) {
    await t.test(what, async (step) => {
      // A server does not start while the clocks are far apart.
      await postgres.setClock(fromS);
      const task = `dying-${toS - fromS}`;
      const dying = await aServer(stage, postgres.url, { name: task });
      const worker = await aWorkerAt(dying, task, { leaseMs: DYING_LEASE_MS });
      const { id: jobId } = await client.enqueue(task);
      await worker.next("started");
      const successor = await aWorkerAt(second, task);

      await Promise.all([dying.kill(), worker.end("SIGKILL")]);
      await postgres.setClock(toS);
      const restarted = await successor.next("started");

      await step.test("what died starts again", () => {
        assert.deepEqual(restarted, { kind: "started", jobId, attempt: 2 });
      });
      await step.test("every other server and job goes on", async () => {
        assert.deepEqual(await healthy(), atStart);
      });
    });
  }
});
