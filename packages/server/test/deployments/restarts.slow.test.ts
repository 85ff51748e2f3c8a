/** A restart is no rollback, an operator can state the current version, and no event falls into a gap unseen. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, task, type Client } from "@baton/sdk";

import { eventPrune } from "../../src/app-events/store/app-event.ts";
import type { Db } from "../../src/db/sql.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aNamespace } from "./a-namespace.ts";

const HOUR_MS = 3_600_000;
const ORDER = { ordered: true };
const aTask = (name: string, options: object = {}) => task({ name, run: () => null, ...options });
const attemptsOf = async (client: Client) => (await client.tasks.get("a")).maxAttempts;
const subscribersOf = async (client: Client) =>
  (await client.appEvents.subscriptions()).map((one) => one.task ?? one.workflow).join();
const missedOf = async (client: Client) =>
  (await client.risks())
    .filter(({ kind }) => kind === "app_events_missed")
    .flatMap(({ subjects }) => subjects);

/** Version n of the task `a` has n attempts. */
const versionOf = (version: number, more: object = {}) => ({
  source: "shop",
  version: String(version),
  tasks: [aTask("a", { maxAttempts: version })],
  ...more,
});

describe("deployments", () => {
  const baton = new TestedBaton();

  describe("when the last worker of the newest code leaves", () => {
    it("keep that code in force through its restart by default", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      await deploy(versionOf(1));

      await (await deploy(versionOf(2, { restartGraceMs: undefined }))).drain();

      assert.equal(await attemptsOf(client), 2);
    });

    it("change to the older code after the grace period", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      await deploy(versionOf(1));

      await (await deploy(versionOf(2, { restartGraceMs: 300 }))).drain();

      await until(async () => (await attemptsOf(client)) === 1);
    });

    it("change at once if older workers were started to take over", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const next = await deploy(versionOf(2, { restartGraceMs: HOUR_MS }));
      await deploy(versionOf(1));

      await next.drain();

      assert.equal(await attemptsOf(client), 1);
    });

    it("do not take an older worker's reconnection for such a start", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const old = await deploy(versionOf(1));
      const next = await deploy(versionOf(2, { restartGraceMs: HOUR_MS }));
      old.setSlots(3);
      await until(async () => (await client.workers()).some(({ slots }) => slots === 3));

      await next.drain();

      assert.equal(await attemptsOf(client), 2);
    });

    it("follow an operator who drains the newer worker, and who resumes it", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      await deploy(versionOf(1));
      await deploy(versionOf(2, { name: "green", restartGraceMs: HOUR_MS }));

      await client.holds.pause("worker", "green");
      assert.equal(await attemptsOf(client), 1);
      await client.holds.resume("worker", "green");
      assert.equal(await attemptsOf(client), 2);
    });

    it("give a draining worker no say, but keep the limit of its running job", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const [started, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      t.after(() => released.resolve());
      const run = () => (started.resolve(), released.promise);
      const tasks = [aTask("a", { maxAttempts: 2, on: "placed", limits: [{ count: 1 }], run })];
      const bad = await deploy(versionOf(2, { tasks }));
      await client.enqueue("a", null);
      await started.promise;
      await deploy(versionOf(1));

      void bad.drain();

      await until(
        async () => (await attemptsOf(client)) === 1 && (await subscribersOf(client)) === "",
      );
      assert.equal((await client.limits.list()).length, 1);
    });
  });

  describe("with a stated current version", () => {
    it("apply that version, whichever workers run, until the choice is removed", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const blue = await deploy(versionOf(1));
      assert.deepEqual(await client.deployments.setCurrent("shop", "1"), { hasWorkers: true });
      const tasks = [aTask("a", { maxAttempts: 2 }), aTask("b", { on: "placed" })];
      await deploy(versionOf(2, { tasks }));
      await blue.drain();
      assert.deepEqual([await attemptsOf(client), await subscribersOf(client)], [1, ""]);

      await client.deployments.setCurrent("shop", "2");
      assert.deepEqual([await attemptsOf(client), await subscribersOf(client)], [2, "b"]);
      assert.deepEqual(await client.deployments.setCurrent("shop", "1"), { hasWorkers: false });
      assert.equal(await attemptsOf(client), 1);
      const [current] = (await client.deployments.list()).currentVersions;
      assert.deepEqual([current?.source, current?.version], ["shop", "1"]);
      assert.match(
        (await client.deployments.check(versionOf(3))).notices.join(),
        /made "1" the current/,
      );

      assert.deepEqual(await client.deployments.unsetCurrent("shop"), { wasSet: true });
      assert.equal(await attemptsOf(client), 2);
    });

    it("refuse a version that no worker has had, and name the known ones", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      await deploy(versionOf(1));

      await assert.rejects(client.deployments.setCurrent("shop", "7"), /latest versions are "1"/);
      await assert.rejects(
        client.deployments.setCurrent("worker", "1"),
        /give your workers a source/,
      );
    });
  });

  describe("without versions", () => {
    const scheduled = (on: string[]) => aTask("a", { on }).schedule({ cron: "0 3 29 2 *" });

    it("bring back what an application declares and a second pool omits", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const application = await deploy({ tasks: [scheduled(["placed"])] });
      await deploy({ tasks: [aTask("a")] });
      await application.drain();

      await deploy({ tasks: [scheduled(["placed"])] });

      assert.equal((await client.emit("placed", null)).subscriberCount, 1);
    });

    it("report a subscription that the other pool has replaced", async (t) => {
      const { client, deploy } = aNamespace(baton, t);

      for (const on of ["placed", "paid"]) await deploy({ tasks: [aTask("a", { on })] });

      assert.deepEqual(
        (await client.risks()).map(({ kind }) => kind),
        ["declaration_inactive"],
      );
    });
  });

  describe("and the events that a subscription misses", () => {
    /** Version 2 adds a ledger. The old worker stays. */
    async function aLedger(t: TestContext, options: object = {}) {
      const place = aNamespace(baton, t);
      const booked: number[] = [];
      const run = (n: number) => void booked.push(n);
      const code = (version: number, ...more: ReturnType<typeof aTask>[]) =>
        versionOf(version, { prune: true, tasks: [aTask("a", { on: "placed" }), ...more] });
      const start = () => place.deploy(code(2, aTask("ledger", { on: "placed", run, ...options })));
      await place.deploy(code(1));
      const untilBooked = async (count: number) => (
        await until(() => booked.length >= count),
        booked
      );
      return { ...place, code, start, untilBooked, first: await start() };
    }

    it("deliver them after a restart, in order before later ones", async (t) => {
      const { client, first, start, untilBooked } = await aLedger(t, { limits: [ORDER] });
      const numbers = Array.from({ length: 120 }, (_, n) => n);
      await first.drain();
      for (const n of numbers.slice(0, 90)) await client.emit("placed", n);
      assert.match(
        (await client.deployments.list()).inactive.map(({ title }) => title).join(),
        /"ledger" to "placed"/,
      );

      const restarted = start();
      for (const n of numbers.slice(90)) await client.emit("placed", n);
      await restarted;

      assert.deepEqual(await untilBooked(120), numbers);
      assert.deepEqual(await missedOf(client), []);
    });

    const lengthenGaps = () =>
      baton.pool.query(
        "update baton.app_subscription_gap set began_at = began_at - interval '1 hour'",
      );

    describe("of a task with two subscriptions", () => {
      /** Version 1 is in force, and its ledger has only `oldEvents`. Even numbers are deposits. */
      async function anAccount(t: TestContext, oldEvents: string[] = []) {
        const { client, deploy } = aNamespace(baton, t);
        const booked: number[] = [];
        const run = (n: number) => void booked.push(n);
        const code = (version: number, on: string[]) =>
          versionOf(version, {
            prune: true,
            tasks: [
              aTask("a"),
              ...(on.length > 0 ? [aTask("ledger", { on, run, limits: [ORDER] })] : []),
            ],
          });
        const start = () => deploy(code(2, ["deposit", "withdrawal"]));
        await deploy(code(1, oldEvents));
        await (await start()).drain();
        const emit = async (...numbers: number[]) => {
          for (const n of numbers) await client.emit(n % 2 === 0 ? "deposit" : "withdrawal", n);
        };
        const idOf = async (name: string) =>
          (await client.appEvents.subscriptions()).find(({ event }) => event === name)?.id ?? "";
        const untilBooked = async (count: number) => (
          await until(() => booked.length >= count),
          booked
        );
        return { client, start, emit, idOf, untilBooked };
      }

      /** Keeps a replay from delivering the stored events until `act` has returned. */
      async function withSlowReplay(act: () => Promise<void>) {
        const connection = await baton.pool.connect();
        try {
          await connection.query("begin; select from baton.app_event for update");
          await act();
        } finally {
          await connection.query("rollback");
          connection.release();
        }
      }

      it("deliver them in the order of the events after a restart", async (t) => {
        const { start, emit, untilBooked } = await anAccount(t);
        const numbers = Array.from({ length: 50 }, (_, n) => n);
        await emit(...numbers);

        await start();

        assert.deepEqual(await untilBooked(50), numbers);
      });

      for (const [other, oldEvents] of [
        ["has missed nothing", []],
        ["was never inactive", ["deposit"]],
      ] as const)
        it(`deliver them before new events of a subscription that ${other}`, async (t) => {
          const { client, start, emit, untilBooked } = await anAccount(t, [...oldEvents]);
          await emit(1, 3);

          await withSlowReplay(async () => {
            await start();
            await emit(4, 5, 6);
          });

          assert.deepEqual(await untilBooked(5), [1, 3, 4, 5, 6]);
          assert.deepEqual(await missedOf(client), []);
        });

      for (const [decision, expected] of [
        ["replayMissed", [0, 1, 2, 3, 4, 5, 6]],
        ["dismissMissed", [0, 2, 4, 5, 6]],
      ] as const)
        it(`start a requested replay after ${decision} of the other subscription`, async (t) => {
          const { client, start, emit, idOf, untilBooked } = await anAccount(t);
          await emit(0, 1, 2, 3);
          await lengthenGaps();
          await start();

          await client.appEvents.replayMissed(await idOf("deposit"));
          const listed = await missedOf(client);
          await withSlowReplay(async () => {
            await client.appEvents[decision](await idOf("withdrawal"));
            await emit(4, 5, 6);
          });

          assert.deepEqual(await untilBooked(expected.length), expected);
          assert.match(listed.map(({ detail }) => detail).join(), /Its replay starts when/);
          assert.deepEqual(await missedOf(client), []);
        });

      it("deliver them after a restart while the other subscription's stay listed", async (t) => {
        const { client, start, emit, untilBooked } = await anAccount(t);
        await emit(1);
        await lengthenGaps();
        await (await start()).drain();
        await emit(2);

        await start();

        assert.deepEqual(await untilBooked(1), [2]);
        assert.equal((await missedOf(client)).length, 1);
      });
    });

    it("start a function for each, and apply the cancel that came after its event", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const cancelOn = { event: "cancelled", key: "${payload}", runKey: "${input}" };
      const bill = durable({
        name: "bill",
        on: "placed",
        cancelOn,
        run: (n: number) => Promise.resolve(n),
      });
      const start = () => deploy(versionOf(2, { prune: true, workflows: [bill] }));
      await deploy(versionOf(1, { prune: true }));
      await (await start()).drain();
      for (const n of [1, 2]) await client.emit("placed", n);
      await client.emit("cancelled", 1);

      await start();

      const states = async () =>
        (await Array.fromAsync(client.runs.list()))
          .map(({ state }) => state)
          .toSorted()
          .join();
      await until(async () => (await states()) === "cancelled,succeeded");
    });

    describe("with a later cancel", () => {
      const db: Db = {
        query: async (statement) => {
          const { text, values } = statement.compile();
          return (await baton.pool.query(text, [...values])).rows;
        },
      };

      /** An order is placed and cancelled during a long gap. */
      async function aCancelledOrder(t: TestContext) {
        const { client, deploy } = aNamespace(baton, t);
        const cancelOn = { event: "cancelled", key: "${payload}", runKey: "${input}" };
        const run = (n: number) => Promise.resolve(n);
        const workflows = [durable({ name: "ship", on: "placed", cancelOn, run })];
        const start = () => deploy(versionOf(2, { prune: true, workflows }));
        await deploy(versionOf(1, { prune: true }));
        await (await start()).drain();
        await client.emit("placed", 1);
        const cancel = await client.emit("cancelled", 1);
        await lengthenGaps();
        return { client, start, cancel };
      }

      it("apply the cancel in a replay after the retention", async (t) => {
        const { client, start } = await aCancelledOrder(t);
        await start();
        const [{ id = "" } = {}] = await missedOf(client);
        await eventPrune(db, 0, 1_000);

        await client.appEvents.replayMissed(id);

        const runs = () => Array.fromAsync(client.runs.list());
        await until(async () => (await runs()).length > 0);
        const [run] = await runs();
        assert.equal((await client.runs.wait(run?.id ?? "")).state, "cancelled");
      });

      it("keep the cancel from deletion until they are dismissed", async (t) => {
        const { client, start, cancel } = await aCancelledOrder(t);
        const deleteCancel = () => client.appEvents.delete("cancelled", cancel.id);
        await assert.rejects(deleteCancel(), { code: "change_refused" });
        await start();
        const [{ id = "" } = {}] = await missedOf(client);

        await client.appEvents.dismissMissed(id);

        await deleteCancel();
      });
    });

    for (const isSlow of [false, true])
      it(`cancel and signal the live runs whose rules a ${isSlow ? "slow" : "quick"} restart has displaced`, async (t) => {
        const { client, deploy } = aNamespace(baton, t);
        const keys = { key: "${payload.id}", runKey: "${input}" };
        const rules = {
          cancelOn: { event: "cancelled", ...keys },
          signalOn: { event: "paid", signal: "paid", ...keys },
        };
        const [started, mayEnd] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
        const slow = aTask("slow", { run: () => (started.resolve(), mayEnd.promise) });
        const start = (version: number, options: object, ...more: (typeof slow)[]) =>
          deploy(
            versionOf(version, {
              tasks: [...versionOf(version).tasks, ...more],
              workflows: [
                durable({
                  name: "order",
                  ...options,
                  run: (_: number, ctx) => ctx.waitFor("paid"),
                }),
              ],
            }),
          );
        await start(1, {});
        const first = await start(2, rules, slow);
        const runs = await Promise.all([1, 2].map((id) => client.runs.start("order", id)));
        if (isSlow) await Promise.all([client.enqueue("slow", null), started.promise]);
        const drained = first.drain();
        // In a slow restart, the older code comes into force while the newer worker still drains.
        await until(async () => (await attemptsOf(client)) === 1);
        await client.deployments.list();
        mayEnd.resolve();
        await drained;
        await client.emit("cancelled", { id: 1 });
        await client.emit("paid", { id: 2 });
        assert.equal((await client.emit("paid", "without a key")).quarantinedCount, 0);

        await start(2, rules, slow);

        const states = () =>
          Promise.all(runs.map(async ({ id }) => (await client.runs.get(id)).state));
        await until(async () => !(await states()).includes("running"));
        assert.deepEqual(await states(), ["cancelled", "succeeded"]);
      });

    it("list them after a long gap, and deliver each once on request", async (t) => {
      const { client, first, start, untilBooked } = await aLedger(t);
      await first.drain();
      await client.emit("placed", 1);
      await lengthenGaps();
      await start();
      await client.emit("placed", 2);
      await untilBooked(1);
      const [{ id = "", detail = "" } = {}] = await missedOf(client);
      assert.match(detail, /missed 1 event/);

      await Promise.all([client.appEvents.replayMissed(id), client.appEvents.replayMissed(id)]);

      assert.deepEqual(await untilBooked(2), [2, 1]);
      assert.deepEqual((await client.listJobs({ task: "ledger" })).jobs.length, 2);
    });

    it("only list them if newer code had removed the subscription, until they are dismissed", async (t) => {
      const { client, first, start, deploy, code } = await aLedger(t);
      await first.drain();
      await start().then(async (second) => {
        const third = await deploy(code(3));
        await second.drain();
        await client.emit("placed", 1);
        await start();
        await third.drain();
      });
      const [{ id = "" } = {}] = await missedOf(client);

      assert.deepEqual(await client.appEvents.dismissMissed(id), { eventCount: 1 });

      assert.deepEqual(await missedOf(client), []);
      assert.equal((await client.listJobs({ task: "ledger" })).jobs.length, 0);
    });

    it("name the subscriber that has taken them in its place", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const named = (version: number, name: string) =>
        deploy(versionOf(version, { prune: true, tasks: [aTask(name, { on: "placed" })] }));
      await named(1, "a");
      await (await named(2, "b")).drain();
      await client.emit("placed", 1);

      await named(2, "b");

      const [{ detail = "" } = {}] = await missedOf(client);
      assert.match(detail, /task "a" on "placed" was active in its place/);
    });

    it("do not deliver one again that an operator has replayed as untaken", async (t) => {
      const { client, deploy } = aNamespace(baton, t);
      const start = (version: number, on: string[]) =>
        deploy(versionOf(version, { tasks: [aTask("a", { on })] }));
      await (await start(1, ["placed"])).drain();
      await (await start(2, [])).drain();
      const { id } = await client.emit("placed", 1);
      await start(3, ["placed"]);

      await client.appEvents.retry("placed", id, { untaken: true });

      assert.deepEqual(await missedOf(client), []);
    });
  });
});
