/**
 * Plays a generated plan of rollouts, rollbacks and restarts under load, in a namespace that already has work and state. The laws judge
 * what the handlers have done. The reference for the declarations is a namespace that has only ever had one version.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import type { TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { createClient, type Client } from "@baton/sdk";

import { runCli } from "../../packages/server/test/cli.ts";
import { until } from "../until.ts";
import { Business, WAIT_MS } from "./business.ts";
import { everyOne, Fleet, type Start } from "./fleet.ts";
import { missing, violations } from "./laws.ts";
import { CLOSING, codeOf, type Canary, type Plan, type Step } from "./plans.ts";

const quiet = () => undefined;
export const QUIET = { debug: quiet, info: quiet, warn: quiet, error: quiet };

export interface Setup {
  readonly addresses: readonly string[];
  readonly start: Start;
  /** Runs beside each step. */
  readonly disturb?: (step: number) => Promise<void>;
}

interface Scene {
  readonly plan: Plan;
  readonly client: Client;
  readonly fleet: Fleet;
  readonly business: Business;
  /** Runs `baton` with these words, and requires it to succeed. */
  readonly baton: (...words: string[]) => Promise<void>;
}

export async function judge(t: TestContext, setup: Setup, plan: Plan): Promise<void> {
  const [scene, reference] = [aScene(t, setup, plan), aScene(t, setup, plan)];
  const { client, fleet, business } = scene;
  await play(scene, { kind: "rollout", starts: [0], stops: [] });
  await business.makeHistory();
  if (plan.isCold) await fleet.drain(() => true);
  await business.makeBacklog();
  // The pause of a key has no effect while its limit is out of the code.
  if ([1, 2].every((age) => codeOf(plan, age).limits.sync.length > 0))
    await business.tryPausedKey();

  const loaded = new AbortController();
  const playAll = async () => {
    for (const [index, step] of [...(plan.canaries ?? []), plan.first, ...plan.steps].entries()) {
      const change = () =>
        everyOne([play(scene, step), setup.disturb?.(index) ?? Promise.resolve()]);
      await (index % 2 === 0 ? business.withHeldExports(change) : change());
      await business.untilNextOrder();
    }
    await play(scene, { kind: "unset-current" });
    await play(scene, replaceAllBy(plan.last));
  };
  await everyOne([business.load(loaded.signal), playAll().finally(() => loaded.abort())]);

  await reference.fleet.start([plan.last]);
  const { lacks } = codeOf(plan, plan.last);
  await becomes(
    () => inForce(client, lacks),
    () => inForce(reference.client, lacks),
  );
  await reference.fleet.drain(() => true);
  await play(scene, replaceAllBy(CLOSING));
  await replayMissed(scene);
  await business.resume();
  await until("all effects", WAIT_MS, () => missing(business, fleet).length === 0 || undefined)
    // The violations say what is missing.
    .catch(() => undefined);
  await fleet.drain(() => true);

  const broken = violations(business, fleet);
  // For a missing period, the schedule's ledger tells whether its tick was skipped or still waits.
  const ticks = broken.length > 0 ? await Array.fromAsync(client.schedules.ticks("invoice")) : [];
  const context = [plan, await client.risks(), ticks].map((one) => JSON.stringify(one));
  assert.equal(broken.length, 0, [...broken, ...context].join("\n"));
  for await (const { subscriberCount } of client.appEvents.list({ name: "settled" }))
    assert.equal(subscriberCount, 1, "each run gets its signal once");
}

/** Commands that run in this process must not overlap. */
let lastCommand: Promise<unknown> = Promise.resolve();

function aScene(t: TestContext, setup: Setup, plan: Plan): Scene {
  const { addresses, start } = setup;
  const namespace = randomUUID();
  const client = createClient({ address: addresses.join(), namespace, logger: QUIET });
  const fleet = new Fleet(plan, start, addresses, namespace);
  t.after(async () => {
    await fleet.drain(() => true);
    // Or they would tick beside all later plans.
    for await (const { name } of client.schedules.list()) await client.schedules.delete(name);
    client.close();
  });
  const env = { BATON_ADDRESS: addresses[0], BATON_NAMESPACE: namespace };
  const baton = async (...words: string[]) => {
    const command = lastCommand.then(() => runCli(t, words, { env }));
    lastCommand = command.catch(() => undefined);
    const { exitCode, stderr } = await command;
    assert.equal(exitCode, 0, `baton ${words.join(" ")}: ${stderr}`);
  };
  return { plan, client, fleet, business: new Business(client, fleet), baton };
}

function replaceAllBy(age: number): Step {
  return { kind: "rollout", starts: [age], stops: [0, 1, 2] };
}

/** Resolves when the version that the manual names is in force. */
async function play(scene: Scene, step: Step): Promise<void> {
  const { plan, fleet, business, baton } = scene;
  const isNamed = plan.application !== "unnamed";
  switch (step.kind) {
    case "rollout":
      fleet.beginChange(step.starts);
      await everyOne([
        fleet.drain(({ age }) => step.stops.includes(age)),
        fleet.start(step.starts),
      ]);
      break;
    case "restart":
      await restart(scene, step.place);
      break;
    case "canary":
      await release(scene, step);
      break;
    case "set-current": {
      if (!isNamed) return;
      const age = fleet.known[step.place % fleet.known.length] ?? 0;
      fleet.beginChange([age], true);
      await baton("deployments", "set-current", "shop", versionOf(plan, age));
      fleet.chosen = age;
      assert.equal(await ageInForce(scene), age, "a choice is in force when its command returns");
      break;
    }
    case "unset-current":
      if (fleet.chosen === undefined) return;
      fleet.beginChange([]);
      await baton("deployments", "unset-current", "shop");
      fleet.chosen = undefined;
      break;
  }
  await becomes(
    () => ageInForce(scene),
    () => fleet.current,
  );
  fleet.endChange();
  const { lacks, untriggered } = codeOf(plan, fleet.current);
  business.hasHadLedger ||= ![...lacks, ...untriggered].includes("ledger");
}

function versionOf(plan: Plan, age: number): string {
  return codeOf(plan, age).worker.version || `c${age}`;
}

async function release(scene: Scene, { place, percent, end }: Canary): Promise<void> {
  const { plan, fleet, business, baton } = scene;
  const { current } = fleet;
  const age = [0, 1, 2].filter((one) => one !== current)[place] ?? 0;
  const [old, next] = [versionOf(plan, current), versionOf(plan, age)];
  fleet.beginChange([current], true);
  await baton("deployments", "set-current", "shop", old);
  fleet.chosen = current;
  await baton("deployments", "share", "shop", next, `${percent}%`);
  await fleet.start([age]);
  await business.untilNextOrder();
  assert.equal(await ageInForce(scene), current, "a share leaves the declarations as they are");
  fleet.beginChange([age], true);
  await baton("deployments", end === "abort" ? end : "promote", "shop", next);
  if (end === "promote") fleet.chosen = age;
  await business.untilNextOrder();
  if (end === "promote") return;
  await baton("deployments", "set-current", "shop", old);
  await business.untilNextOrder();
  // Later steps may stop any worker, so the other version must give up its runs.
  await baton("deployments", "promote", "shop", old);
}

async function restart(scene: Scene, place: number): Promise<void> {
  const { fleet, business } = scene;
  const { members, current } = fleet;
  const member = members[place % members.length] ?? assert.fail("each step leaves a worker");
  const mustStay = fleet.outlastsRestartOf(member);
  if (!mustStay) fleet.beginChange([]);
  await fleet.drain((one) => one === member);
  await business.untilNextOrder();
  const meanwhile = await ageInForce(scene);
  assert.ok(
    !mustStay || meanwhile === current,
    `a restart has rolled back to version ${meanwhile}`,
  );
  await fleet.start([member.age]);
}

/** Runs the first command that Baton prints for each list of missed events or ticks. */
async function replayMissed({ client, baton }: Scene): Promise<void> {
  const isReplayed = ({ kind }: { readonly kind: string }) => kind.endsWith("_missed");
  for (const { subjects } of (await client.risks()).filter(isReplayed))
    for (const { repairs } of subjects) {
      const [program, ...words] = repairs[0]?.command.split(" ") ?? [];
      assert.equal(program, "baton");
      await baton(...words);
    }
}

async function ageInForce({ plan, client }: Scene): Promise<number> {
  return ((await client.tasks.get("pay")).maxAttempts ?? 0) - codeOf(plan, 0).maxAttempts;
}

async function becomes(actual: () => unknown, expected: () => unknown) {
  await until(
    "the declarations",
    WAIT_MS,
    async () => isDeepStrictEqual(await actual(), await expected()) || undefined,
  ).catch(async () => assert.deepEqual(await actual(), await expected()));
}

/** @param pruned tasks that stay until a deployment after their last job */
async function inForce(client: Client, pruned: readonly string[]) {
  const schedules = await Array.fromAsync(client.schedules.list());
  const all = [
    ...(await client.tasks.list()).filter(({ name }) => !pruned.includes(name)),
    ...(await client.limits.list()),
    ...(await client.appEvents.subscriptions()).map(({ id: _id, ...rest }) => rest),
    ...schedules.map(({ name, rule, policy, job, source }) => ({
      name,
      rule,
      policy,
      job,
      source,
    })),
    (await client.workflows.get("bill")).definition,
  ];
  return all.map((one) => JSON.stringify({ ...one, createdAt: 0, updatedAt: 0, keys: 0 })).sort();
}
