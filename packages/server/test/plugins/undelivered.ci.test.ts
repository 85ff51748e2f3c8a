/** What a server gives up on is kept, and can be sent again. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it, type TestContext } from "node:test";

import { definePlugin, Fatal, type BatonEvent, type EventListener } from "@baton/sdk";
import { pino } from "pino";

import type { Operations } from "../../src/app/operations.ts";
import { AppError } from "../../src/base/errors.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { sql } from "../../src/db/sql.ts";
import { incidentList } from "../../src/engine/risks/store/risk.ts";
import {
  undeliveredKeep,
  undeliveredPrune,
} from "../../src/engine/background/store/undelivered.ts";
import type { Send } from "../../src/notifications/domain/notification.ts";
import { startPluginLoops } from "../../src/plugins/plugin-loops.ts";
import { startPlugins } from "../../src/plugins/start-plugins.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { anEngineWith } from "./a-plugin.ts";

const CHAT = { name: "c", kind: "slack", url: "https://example.com/hook" };
const ITEM = { loop: "l", item: "i", of: { id: 1 }, error: "why", content: 1, preview: "card" };

/** Waits until this many items are listed, and none is being resent. */
async function keptIds(operations: Operations, count: number): Promise<string[]> {
  const list = async () => (await operations.undeliveredList({})).items;
  await until(async () => {
    const items = await list();
    return items.length === count && !items.some(({ isResending }) => isResending);
  });
  return (await list()).map(({ id }) => id);
}

async function start(t: TestContext, send?: Send) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const engine = await anEngine(db, cleanup, { send });
  const failRun = async (channel: object) => {
    const rules = [{ name: "r", events: ["run_failed"], channels: ["c"], groupMs: 0 }];
    await engine.operations.channelApply({ channels: [channel], rules });
    const definition = { name: "order", steps: { end: { end: { state: "failed" } } } };
    await engine.operations.runStart({ definition, input: "1" });
  };
  return { ...engine, db, cleanup, failRun };
}

/** A listener has refused one event. `restart` replaces the server and that listener. */
async function aRefusedEvent(t: TestContext) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const serve = (out: EventListener) =>
    anEngineWith(db, cleanup, definePlugin({ name: "p", setup: () => ({ listeners: { out } }) }));
  let server = await serve({ handle: () => Promise.reject(new Fatal("no")) });
  await server.operations.taskPut({ name: "pay" });
  await server.operations.submit([{ task: "pay", input: "1" }]);
  const restart = async (out: EventListener) => {
    await server.stop();
    server = await serve(out);
    return server.operations;
  };
  return { ids: await keptIds(server.operations, 1), restart };
}

describe("an undelivered item", () => {
  it("reaches its listener once, whatever the number of resends and servers", async (t) => {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup);
    const seen: BatonEvent[] = [];
    const handle = (event: BatonEvent) => {
      if (seen.push(event) <= 2) throw new Fatal("no");
    };
    const plugin = definePlugin({ name: "p", setup: () => ({ listeners: { out: { handle } } }) });
    const { operations } = await anEngineWith(db, cleanup, plugin);
    const other = await anEngineWith(db, cleanup, plugin);
    await operations.taskPut({ name: "pay" });
    await operations.submit([{ task: "pay", input: "1" }]);
    const first = await keptIds(operations, 1);
    await operations.undeliveredResend(first);
    const second = await keptIds(operations, 1);

    const late = await operations.undeliveredResend(first);
    const both = await Promise.all(
      [operations, other.operations].map((one) => one.undeliveredResend(second)),
    );
    await keptIds(operations, 0);

    assert.deepEqual(
      [late, ...both].flatMap(({ ids }) => ids),
      second,
    );
    assert.deepEqual(seen, [seen[0], seen[0], seen[0]]);
    assert.deepEqual((await operations.diagnose()).setAside, []);
  });

  it("stays listed if its listener no longer takes such events", async (t) => {
    const { ids, restart } = await aRefusedEvent(t);
    const seen: BatonEvent[] = [];
    const operations = await restart({ events: ["job_dead"], handle: (event) => seen.push(event) });

    await operations.undeliveredResend(ids);
    await keptIds(operations, 1);

    assert.deepEqual(seen, []);
    assert.match(JSON.stringify(await operations.undeliveredList({})), /no longer takes job_/);
  });

  it("is resent by the next server if a shutdown interrupts its resend", async (t) => {
    const { ids, restart } = await aRefusedEvent(t);
    const seen: BatonEvent[] = [];
    const hanging = await restart({
      handle: async (event, { signal }) => {
        seen.push(event);
        await once(signal, "abort");
        signal.throwIfAborted();
      },
    });
    await hanging.undeliveredResend(ids);
    await until(() => seen.length === 1);

    await keptIds(await restart({ handle: (event) => seen.push(event) }), 0);

    assert.deepEqual(seen, [seen[0], seen[0]]);
  });

  it("is a notification with the same id, for only the recipients that did not get it", async (t) => {
    const sent: (readonly [string, unknown])[] = [];
    const { operations, failRun } = await start(t, async (channel, id) => {
      const to = "to" in channel ? channel.to : [];
      sent.push([id, to]);
      return to.map((recipient, index) =>
        index === 0
          ? { kind: "delivered", recipient }
          : { kind: "failed", recipient, error: "no", isRetryable: false },
      );
    });
    const to = ["+15550100", "+15550101"];
    await failRun({ ...CHAT, kind: "sms", fields: { To: "${to}", Body: "${text}" }, to });
    const ids = await keptIds(operations, 1);
    assert.ok(
      (await operations.diagnose()).findings.some(({ check }) => check === "risk: undelivered"),
    );

    await operations.undeliveredResend(ids);
    await until(() => sent.length === 2);

    assert.deepEqual(sent[1], [sent[0]?.[0], to.slice(1)]);
    await keptIds(operations, 0);
  });

  it("is an event that could not be added to its group", async (t) => {
    const counts: number[] = [];
    const { db, operations, failRun } = await start(t, async (_channel, _id, { count }) => {
      counts.push(count);
      return [{ kind: "delivered" }];
    });
    await db.query(sql`alter table baton.notification_group add constraint broken check (false)`);
    await failRun(CHAT);
    const ids = await keptIds(operations, 1);
    await db.query(sql`alter table baton.notification_group drop constraint broken`);

    await operations.undeliveredResend(ids);
    await until(() => counts.length > 0);

    assert.deepEqual(counts, [1]);
  });

  it("is an event that neither the rules nor a listener could read", async (t) => {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup);
    const seen: unknown[] = [];
    const handle = ({ worker }: BatonEvent) => seen.push(worker);
    const plugin = definePlugin({ name: "p", setup: () => ({ listeners: { out: { handle } } }) });
    const { operations } = await anEngineWith(db, cleanup, plugin);
    const rules = [{ name: "r", events: ["worker_lost"], channels: ["c"], groupMs: 3_600_000 }];
    await operations.channelApply({ channels: [{ ...CHAT, url: "http://127.0.0.1/" }], rules });
    await db.query(sql`
      insert into baton.event (sequence, kind, namespace_id, subject, data)
      values (baton.event_sequence('worker_lost'), 'worker_lost', 1, 'workers', '{"workers":true}')`);
    const ids = await keptIds(operations, 2);
    await db.query(sql`update baton.undelivered set content = replace(content, 'true', '["w"]')`);

    await operations.undeliveredResend(ids);
    await keptIds(operations, 0);

    assert.deepEqual(seen, ["w"]);
    assert.deepEqual(await db.query(sql`select subject, count from baton.notification_group`), [
      { subject: "w", count: 1 },
    ]);
  });

  it("is a broker's message with all its bytes and its key", async (t) => {
    const { db, operations, entrance, counting } = await start(t);
    const body = Buffer.alloc(200_000, Buffer.from([0, 0xff]));
    const plugin = definePlugin({
      name: "p",
      setup: () => ({
        eventQueues: {
          q: {
            publish: () => undefined,
            consume: async (_queue, { receive, signal }) =>
              void (await Promise.all([receive(body), once(signal, "abort")])),
          },
        },
      }),
    });
    const submits: unknown[] = [];
    const handlers = {
      subscribers: async () => [{ namespace: "default", event: "q:orders" }],
      submit: async (...given: unknown[]) => {
        if (submits.push(given) === 1) throw new AppError("job_limit_reached", "full");
      },
    };
    const { all } = await startPlugins([plugin], [], pino({ level: "silent" }));
    await using _ = {
      [Symbol.asyncDispose]: await startPluginLoops(all, {
        db,
        entrance,
        loops: counting.loops,
        handlers,
      }),
    };

    await operations.undeliveredResend(await keptIds(operations, 1));
    await keptIds(operations, 0);

    assert.deepEqual(submits, [submits[0], submits[0]]);
  });

  it("is hidden from other namespaces, and its content from callers without payloads:read", async (t) => {
    const { db, operations, entrance } = await start(t);
    await undeliveredKeep(db, ITEM);
    await (await entrance.enterAs(LOCAL_ADMINISTRATOR, "other")).taskPut({ name: "t" });
    const other = await entrance.enterAs(LOCAL_ADMINISTRATOR, "other");
    const viewer = await entrance.enterAs(
      { name: "v", permissions: new Set(["channels:read", "jobs:read"]) },
      "default",
    );

    assert.deepEqual(await other.undeliveredResend(await keptIds(operations, 1)), { ids: [] });
    assert.deepEqual((await other.undeliveredList({})).items, []);
    assert.match(JSON.stringify(await operations.undeliveredList({})), /why.*card/);
    assert.doesNotMatch(JSON.stringify(await viewer.undeliveredList({})), /why|card/);
    await assert.rejects(operations.undeliveredResend(["x"]), { code: "invalid_argument" });
  });

  for (const [bound, count, bytes] of [
    ["count", 10_000, 1],
    ["bytes", 2, 32 * 2 ** 20],
  ] as const) {
    it(`displaces the oldest at the limit of ${bound}, which is reported, and expires`, async (t) => {
      const db = await aDatabase(testCleanup(t));
      await db.query(sql`
        insert into baton.undelivered (namespace_id, loop, item, key, reason, content, bytes, at)
        select 1, 'l', n, n, '', '1', ${bytes}, now() - interval '2 days' from generate_series(1, ${count}::integer) as n`);
      const oldest = () =>
        db.query(sql`select item from baton.undelivered order by number limit 1`);

      await undeliveredKeep(db, ITEM);

      assert.deepEqual(await oldest(), [{ item: "2" }]);
      assert.ok((await incidentList(db, ["undelivered_dropped"], {})).length > 0);
      await undeliveredPrune(db, 1, false);
      assert.deepEqual(await oldest(), [{ item: "2" }]);
      await undeliveredPrune(db, 1, true);
      assert.deepEqual(await oldest(), [{ item: "i" }]);
    });
  }
});
