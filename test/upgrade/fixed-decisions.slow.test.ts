/**
 * Release 0.4 applied decisions only to functions, so its scripts may send one list for every failed run. Each such script runs against a
 * server of 0.4 and against today's server, and must have the same effects on both.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient, createWorker, durable, Fatal, task } from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY, WAIT } from "./release.ts";

const step = (what: string, more = {}) => ({ task: "act", input: ["${input}", what], ...more });
const alert = (needs: string) => step("alert", { needs: [needs], when: "failed" });
const call = (workflow: string) => ({ workflow, input: "${input}", needs: ["fetch"] });

/** The first `ship` of each order fails. The functions below are `refunding` and `calling`. */
const GRAPHS = {
  alerting: {
    fetch: step("fetch"),
    ship: step("ship", { needs: ["fetch"] }),
    alert: alert("ship"),
  },
  "above-graph": { fetch: step("fetch"), order: call("alerting"), alert: alert("order") },
  "above-function": { fetch: step("fetch"), order: call("refunding"), alert: alert("order") },
};

const PAID_AGAIN = { "charge*": "not_happened", "refund*": "again" };
const EVERYTHING = { "*": "not_happened" };

const SCRIPTS: { workflow: string; answers: object; isBulk?: true }[] = [
  ...["alerting", "above-graph", "calling"].flatMap((workflow) => [
    { workflow, answers: {} },
    { workflow, answers: PAID_AGAIN },
    { workflow, answers: EVERYTHING },
    { workflow, answers: { mail: "happened" }, isBulk: true as const },
  ]),
  { workflow: "above-function", answers: EVERYTHING },
  { workflow: "above-function", answers: PAID_AGAIN },
  { workflow: "above-function", answers: { "*": "again", mail: "happened" }, isBulk: true },
];

describe("a script for 0.4", { skip: await missingHistory(TODAY, "60945079") }, () => {
  it("retries with a fixed list of decisions as it did on a server of 0.4", async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, "60945079");
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" });
    const client = createClient({ address: server.address, ...WAIT });
    stage.after(() => client.close());
    const calls = new Map<string, string[]>();
    const act = task({
      name: "act",
      run: ([order, what]: [string, string]) => {
        const earlier = calls.get(order) ?? [];
        calls.set(order, [...earlier, what]);
        if (what === "ship" && !earlier.includes(what)) throw new Fatal("No carrier.");
      },
    });
    const refunding = durable({
      name: "refunding",
      run: async (order: string, ctx) => {
        await ctx.call("charge", act, [order, "charge"]);
        await ctx.call("ship", act, [order, "ship"]).catch(async (error: unknown) => {
          await ctx.call("refund", act, [order, "refund"]);
          throw error;
        });
      },
    });
    const calling = durable({
      name: "calling",
      run: (order: string, ctx) => ctx.call("order", { workflow: "alerting" }, order),
    });
    const workflows = [refunding, calling];
    const worker = createWorker({ address: server.address, tasks: [act], workflows });
    stage.after(() => worker.stop());
    await worker.start();
    for (const [name, steps] of Object.entries(GRAPHS)) await client.workflows.put({ name, steps });

    async function runScripts(round: string) {
      const outcomes = [];
      for (const [at, script] of SCRIPTS.entries()) {
        const order = `${round}-${at}`;
        const { id } = await client.runs.start(script.workflow, order);
        await client.runs.wait(id);
        const decisions = Object.entries(script.answers).map(([one, answer]) => ({
          step: one,
          answer,
        }));
        const bulk = script.isBulk && { kind: "retry", filter: { runIds: [id] } };
        const response = await fetch(
          `${server.origin}/api/v1/runs/${bulk ? "changes" : `${id}/retry`}`,
          {
            method: "POST",
            headers: { "content-type": "application/json" },
            body: JSON.stringify({ ...bulk, decisions }),
          },
        );
        assert.ok(response.ok, `${JSON.stringify(script)} ${round}: ${await response.text()}`);
        const { state } = await client.runs.wait(id);
        outcomes.push({ script, state, calls: calls.get(order)?.join() });
      }
      return outcomes;
    }

    const released = await runScripts("released");
    await server.replace(TODAY);

    assert.deepEqual(new Set(released.map(({ state }) => state)), new Set(["succeeded"]));
    assert.deepEqual(await runScripts("today"), released);
  });
});
