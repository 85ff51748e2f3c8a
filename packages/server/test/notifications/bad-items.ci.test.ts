/** One bad item in any stage of the notifications does not stop the good ones. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it, type TestContext } from "node:test";

import type { Database } from "../../src/db/db.ts";
import { sql, type Statement } from "../../src/db/sql.ts";
import { readSecretKeys } from "../../src/engine/secrets/domain/sealed-secret.ts";
import type { NotificationMessage } from "../../src/notifications/domain/notification.ts";
import { resealChannels } from "../../src/notifications/transactions/seal-channels.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

const CHAT = { name: "chat", kind: "slack", url: "https://example.com/hook" };
const RULE = { name: "good", events: ["run_failed"], channels: ["chat"], groupMs: 0 };
const HALF_EMOJI = "\uD83D";
const KEYS = readSecretKeys("0a".repeat(32)) ?? [];

interface Bench {
  readonly db: Database;
  readonly engine: StartedEngine;
  readonly sent: readonly NotificationMessage[];
  /** Lets a run fail, and waits for the message of the rule "good". */
  readonly failRun: (reason?: string) => Promise<void>;
  readonly setAside: () => Promise<readonly string[]>;
}

async function start(t: TestContext): Promise<Bench> {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const sent: NotificationMessage[] = [];
  const engine = await anEngine(db, cleanup, {
    secretKeys: async () => KEYS,
    send: async (_channel, _id, message) => {
      sent.push(message);
      return [{ kind: "delivered" }];
    },
  });
  const { operations } = engine;
  await operations.channelApply({ channels: [CHAT], rules: [RULE] });
  const failRun = async (reason = "no stock"): Promise<void> => {
    await operations.workflowPut({
      name: "order",
      steps: { end: { end: { state: "failed", reason: "${input}" } } },
    });
    await operations.runStart({ workflow: "order", input: JSON.stringify(reason) });
    await until(async () => {
      await engine.skipTime(0);
      return sent.some(({ rule, subject }) => rule === "good" && subject === "order");
    });
  };
  const setAside = async (): Promise<readonly string[]> =>
    (
      await db.query<{ item: string }>(
        sql`select item from baton.set_aside where loop = 'notifications'`,
      )
    ).map(({ item }) => item);
  return { db, engine, sent, failRun, setAside };
}

const storedRule = (different: object): Statement => sql`
  insert into baton.notification_rule (namespace_id, name, definition)
  values (1, 'bad', ${JSON.stringify({ ...RULE, name: "bad", ...different })}::json)`;

const storedChannel = (different: object): Statement => sql`
  insert into baton.channel (namespace_id, name, definition)
  values (1, 'bad', ${JSON.stringify({ ...CHAT, name: "bad", ...different })}::json)`;

const BAD_ITEMS: Readonly<Record<string, readonly [item: RegExp, ...plant: Statement[]]>> = {
  event: [
    /^event \d+-1$/,
    sql`insert into baton.event (sequence, kind, namespace_id, subject, data)
        values (baton.event_sequence('run_failed'), 'run_failed', 1, 'runs', '{"workflows":7}')`,
  ],
  "addition to a group": [
    /^run_failed of other by rule good/,
    sql`insert into baton.event (sequence, kind, namespace_id, subject, data)
        values (baton.event_sequence('run_failed'), 'run_failed', 1, 'runs', '{"workflows":["other"],"runIds":["x"]}')`,
  ],
  rule: [/^rule bad /, storedRule({ channels: 7 })],
  expectation: [
    /^rule bad /,
    storedRule({ events: [], tasks: ["pay"], expect: { finishWithinMs: "soon" } }),
  ],
  group: [
    /^run_failed of order by rule bad/,
    storedChannel({ quietHours: { from: "00:00", to: "23:59", timeZone: "Mars/Olympus" } }),
    storedRule({ channels: ["bad"] }),
  ],
  message: [
    /^message .* to channel chat$/,
    sql`insert into baton.notification (id, namespace_id, channel, message) values (${randomUUID()}, 1, 'chat', 'null')`,
  ],
};

describe("notifications", () => {
  for (const [name, [item, ...plant]] of Object.entries(BAD_ITEMS)) {
    it(`go on beside a bad ${name}, which is recorded`, async (t) => {
      const { db, engine, failRun, setAside } = await start(t);
      for (const statement of plant) await db.query(statement);
      // Expectations are judged every 5 s.
      await engine.skipTime(5_000);

      await failRun();

      await until(async () => (await setAside()).length > 0);
      assert.deepEqual(
        (await setAside()).map((one) => item.test(one)),
        [true],
      );
    });
  }

  it("are sent although an error, a stored rule and a stored channel have NUL or half an emoji", async (t) => {
    const { db, sent, failRun, setAside } = await start(t);
    await db.query(storedChannel({ kind: "sms", fields: { text: `\${text}\0` }, to: ["+1001"] }));
    await db.query(storedRule({ title: `cut ${HALF_EMOJI}`, channels: ["bad"] }));

    await failRun(`a\0b${HALF_EMOJI}`);

    await until(() => sent.length === 2);
    assert.deepEqual(sent.map(({ title }) => title).toSorted(), [
      "A run of order has failed",
      "cut �",
    ]);
    assert.equal(sent[0]?.runs?.[0]?.error?.message, "a�b�");
    assert.deepEqual(await setAside(), []);
  });

  it("are not lost when a statement times out", async (t) => {
    const { db, failRun, setAside } = await start(t);
    await db.query(sql`create sequence tries`);
    await db.query(sql`
      create function time_out() returns trigger language plpgsql as $$
      begin
        if nextval('tries') = 1 then raise query_canceled; end if;
        return new;
      end $$`);
    await db.query(sql`
      create trigger time_out before insert on baton.notification_group for each row execute function time_out()`);

    await failRun();

    assert.deepEqual(await setAside(), []);
  });

  it("refuse a template with half an emoji", async (t) => {
    const { engine } = await start(t);

    const applying = engine.operations.channelApply({
      channels: [CHAT],
      rules: [{ ...RULE, title: HALF_EMOJI }],
    });

    await assert.rejects(applying, { code: "invalid_argument", message: /^rules\[0\]\.title / });
  });

  it("are sent while an earlier stage fails, and the pass counts as failed", async (t) => {
    const { db, engine, failRun } = await start(t);
    await db.query(storedRule({ events: [], tasks: ["pay"], expect: { startWithinMs: 1 } }));
    await db.query(sql`
      alter table baton.event_reader add check (name <> 'expectations') not valid`);
    await engine.skipTime(5_000);

    await failRun();

    await until(
      () =>
        (engine.counting.loops.figures().find(({ name }) => name === "notifications")
          ?.failedCount ?? 0) > 0,
    );
  });

  it("have their channels encrypted beside one that cannot be", async (t) => {
    const { db, setAside } = await start(t);
    await db.query(storedChannel({}));
    await db.query(sql`alter table baton.channel add check (name <> 'bad') not valid`);

    await resealChannels(db, KEYS);

    const sealed = await db.query(
      sql`select name from baton.channel where definition->'sealed' is not null`,
    );
    assert.deepEqual(sealed, [{ name: "chat" }]);
    assert.deepEqual(await setAside(), ["channel bad in namespace 1"]);
  });
});
