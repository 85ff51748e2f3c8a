/**
 * Three servers on one database fire schedules while one after the other is killed: by the ledger no tick may be missing,
 * and none may be there twice.
 *
 * BATON_TORTURE_SECONDS  how long they are killed (default 30)
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import type { Client, ScheduleRule, Tick } from "@baton/sdk";

import { tickFaults } from "../../packages/torture/src/tick-faults.ts";
import { aClient, aSite } from "../a-site.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { readTables } from "./tables.ts";

const SECONDS = Number(process.env["BATON_TORTURE_SECONDS"] ?? 30);
const KILL_INTERVAL_MS = 5_000;
/** More than a server that lives needs to take over what a killed one has left. */
const SETTLE_MS_MAX = 5 * 60_000;

/** Their ticks lie whole intervals from 1970. */
const RULES: Readonly<
  Record<string, { readonly rule: ScheduleRule; readonly intervalMs: number }>
> = {
  "every-second": { rule: { every: { intervalMs: 1_000 } }, intervalMs: 1_000 },
  "cron-second": { rule: { cron: "* * * * * *", dialect: "spring" }, intervalMs: 1_000 },
  "three-seconds": { rule: { every: { intervalMs: 3_000 } }, intervalMs: 3_000 },
  "five-seconds": { rule: { cron: "*/5 * * * * *", dialect: "spring" }, intervalMs: 5_000 },
};
const COPIES = 10;

test("schedules while their servers are killed", async (t) => {
  const stage = aStage(t);
  const site = await aSite(stage);
  const servers = [
    site.server,
    await aServer(stage, site.url, { name: "second" }),
    await aServer(stage, site.url, { name: "third" }),
  ];
  const clients = servers.map((server) => aClient(stage, server.address));
  const names = Object.keys(RULES).flatMap((name) =>
    Array.from({ length: COPIES }, (_, copy) => `${name}-${copy}`),
  );
  for (const name of names) {
    const { rule } = ruleOf(name);
    // No worker runs the jobs: each tick must start one all the same.
    const policy = { overlap: "allow", catchUp: "all" } as const;
    await site.client.schedules.put({ name, task: "no-worker", ...rule, ...policy });
  }

  const starts = servers.map(() => Promise.resolve());
  const endMs = performance.now() + SECONDS * 1_000;
  let killCount = 0;
  for (
    let atMs = performance.now() + KILL_INTERVAL_MS;
    atMs <= endMs;
    atMs = Math.max(atMs + KILL_INTERVAL_MS, performance.now())
  ) {
    await sleep(Math.max(0, atMs - performance.now()));
    const index = killCount % servers.length;
    const victim = servers[index];
    assert.ok(victim !== undefined);
    // On a slow machine it may still be starting.
    await starts[index];
    await victim.kill();
    // The next one is killed meanwhile.
    starts[index] = victim.start();
    killCount += 1;
  }
  await Promise.all(starts);
  const pausedAt = Date.now();
  const ledgers = new Map<string, readonly Tick[]>();
  for (const [index, name] of names.entries()) {
    const client = clients[index % clients.length];
    assert.ok(client !== undefined);
    ledgers.set(name, await ledgerUntil(client, name, pausedAt));
  }

  const faults = [...ledgers].flatMap(([name, ticks]) =>
    tickFaults(name, ticks, ruleOf(name).intervalMs),
  );
  const fired = [...ledgers.values()].flat();
  t.diagnostic(`${killCount} kills, ${fired.length} ticks of ${names.length} schedules`);
  assert.deepEqual(faults, []);
  const { liveIds } = await readTables(site.database);
  const started = new Set(fired.map((tick) => tick.jobId));
  assert.equal(started.size, fired.length);
  assert.equal(liveIds.filter((id) => started.has(id)).length, fired.length);
});

function ruleOf(name: string): { readonly rule: ScheduleRule; readonly intervalMs: number } {
  const rule = RULES[name.slice(0, name.lastIndexOf("-"))];
  assert.ok(rule !== undefined, name);
  return rule;
}

/** All entries up to an instant, oldest first, as soon as there is a later one. */
async function ledgerUntil(
  client: Client,
  name: string,
  untilMs: number,
): Promise<readonly Tick[]> {
  return until(
    `schedule ${name} to pass ${new Date(untilMs).toISOString()}`,
    SETTLE_MS_MAX,
    async () => {
      const ticks: Tick[] = [];
      for await (const tick of client.schedules.ticks(name)) ticks.push(tick);
      const isPast = ticks.some((tick) => tick.nominalAt.getTime() > untilMs);
      return isPast ? ticks.toReversed() : undefined;
    },
  );
}
