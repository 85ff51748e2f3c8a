/** When messages are written, on a database whose clock the tests move. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { aDatabase } from "../../../test/database.ts";
import { aSchedule, aScheduler, type Scheduler } from "../../../test/schedules/a-scheduler.ts";
import { until } from "../../../test/until.ts";
import type { Database } from "../../db/db.ts";
import { sql } from "../../db/sql.ts";
import { readSecretKeys } from "../../engine/secrets/domain/sealed-secret.ts";
import type { NotificationMessage } from "../domain/notification.ts";
import { taskLate } from "../store/expectation.ts";
import { applyChannels } from "../transactions/apply-channels.ts";
import { NotificationService } from "./notification-service.ts";

const CHAT = { name: "chat", kind: "slack", url: "https://example.com/hook" };
const KEYS = readSecretKeys("ab".repeat(32)) ?? [];
const NOW = "2026-03-02T08:30:00Z";

interface Bench extends Scheduler {
  readonly db: Database;
  /** Titles of the messages that are sent at an instant, after the ticker has made a pass there. */
  readonly toldAt: (instant: string) => Promise<readonly string[]>;
}

async function start(t: TestContext, rule: object, channel: object = {}): Promise<Bench> {
  const cleanup = { after: (stop: () => Promise<void>) => t.after(stop) };
  const db = await aDatabase(cleanup);
  const scheduler = await aScheduler(db, cleanup, NOW);
  await applyChannels(
    db,
    1,
    {
      channels: [{ ...CHAT, ...channel }],
      rules: [{ name: "r", channels: ["chat"], groupMs: 0, repeatMs: 60_000, ...rule }],
    },
    KEYS,
  );
  const sent: NotificationMessage[] = [];
  const service = new NotificationService({
    secretKeys: async () => KEYS,
    db,
    send: async (_channel, _id, message) => {
      sent.push(message);
      return [{ kind: "delivered" }];
    },
    onError: (error) => {
      throw error;
    },
  });
  // Events are read when no older transaction can add one any more, also of the databases of other tests.
  const areEventsCertain = async (): Promise<boolean> => {
    const [row] = await db.query<{ isSo: boolean }>(sql`
      select baton.event_horizon() > coalesce(max(sequence), 0) as "isSo" from baton.event`);
    return row?.isSo === true;
  };
  const toldAt = async (instant: string): Promise<readonly string[]> => {
    await scheduler.at(instant);
    await until(areEventsCertain);
    while ((await service.passOnce()) === 0);
    await until(() => service.isIdle);
    return sent.splice(0).map(({ title }) => title);
  };
  return { ...scheduler, db, toldAt };
}

describe("NotificationService", () => {
  it("tells of dead jobs, waits before it repeats itself, and tells when they succeed again", async (t) => {
    const { operations, join, end, toldAt } = await start(t, { events: ["job_dead"] });
    const worker = await join();
    const job = { task: "noop", input: "null", maxAttempts: 1 };
    await operations.schedulePut(aSchedule({ rule: { cron: ["* * * * *"] }, job }));

    await toldAt("2026-03-02T08:31:00Z");
    await end(worker, "failed");
    const first = await toldAt("2026-03-02T08:32:00Z");
    await end(worker, "failed");
    const tooSoon = await toldAt("2026-03-02T08:32:59Z");
    const second = await toldAt("2026-03-02T08:33:00Z");
    await end(worker);
    await toldAt("2026-03-02T08:33:30Z");
    const over = await toldAt("2026-03-02T08:34:00Z");

    assert.deepEqual(
      [first, tooSoon, second, over],
      [["A job of noop is dead"], [], ["A job of noop is dead"], ["Resolved: noop succeeds again"]],
    );
  });

  it("keeps messages until quiet hours are over", async (t) => {
    const quietHours = { from: "08:00", to: "09:00" };
    const rule = { events: ["job_dead"] };
    const { operations, join, end, toldAt } = await start(t, rule, { quietHours });
    const worker = await join();
    const job = { task: "noop", input: "null", maxAttempts: 1 };
    await operations.schedulePut(aSchedule({ rule: { cron: ["31 8 * * *"] }, job }));

    await toldAt("2026-03-02T08:31:00Z");
    await end(worker, "failed");
    const quiet = await toldAt("2026-03-02T08:59:59Z");
    const over = await toldAt("2026-03-02T09:00:01Z");

    assert.deepEqual([quiet, over], [[], ["A job of noop is dead"]]);
  });

  it("notices after an outage that a schedule did not run", async (t) => {
    const { operations, join, end, toldAt } = await start(t, {
      schedules: ["rep*"],
      expect: { startWithinMs: 60_000, runEveryMs: 2 * 3_600_000 },
    });
    const worker = await join();
    await operations.schedulePut(aSchedule());
    await toldAt("2026-03-02T09:00:00Z");
    await end(worker);
    const inTime = await toldAt("2026-03-02T10:00:00Z");
    await end(worker);

    const afterOutage = await toldAt("2026-03-02T13:30:00Z");
    await end(worker);
    const over = await toldAt("2026-03-02T14:00:00Z");

    assert.deepEqual(inTime, []);
    assert.deepEqual(afterOutage.toSorted(), [
      "A job of report has not started in time",
      "No job of report has succeeded in time",
    ]);
    assert.deepEqual(over.toSorted(), [
      "Resolved: jobs of report start in time again",
      "Resolved: report succeeds again",
    ]);
  });

  it("resolves what is late when the last expectation is removed", async (t) => {
    const expect = { startWithinMs: 60_000 };
    const { db, operations, toldAt } = await start(t, { schedules: ["rep*"], expect });
    await operations.schedulePut(aSchedule());
    await toldAt("2026-03-02T09:00:00Z");
    const late = await toldAt("2026-03-02T09:05:00Z");

    const rules = [{ name: "r", channels: ["chat"], events: ["job_dead"] }];
    await applyChannels(db, 1, { channels: [CHAT], rules }, KEYS);

    const over = await toldAt("2026-03-02T09:10:00Z");
    assert.deepEqual(
      [late, over],
      [
        ["A job of report has not started in time"],
        ["Resolved: jobs of report start in time again"],
      ],
    );
  });

  it("counts a success whose event has not been collected yet", async (t) => {
    const expect = { runEveryMs: 3_600_000 };
    const { db, operations, join, end, at } = await start(t, { tasks: ["noop"], expect });
    const isSilent = async () => (await taskLate(db, 1, ["noop"], expect, new Date(0))).length > 0;
    const worker = await join();
    await operations.schedulePut(aSchedule());
    await at("2026-03-02T09:00:00Z");
    const before = await isSilent();

    await end(worker);

    const after = await isSilent();
    await at("2026-03-02T10:01:00Z");
    assert.deepEqual([before, after, await isSilent()], [true, false, true]);
  });

  it("notices jobs of a task that do not start, finish or come", async (t) => {
    const { operations, toldAt } = await start(t, {
      tasks: ["noop"],
      expect: { startWithinMs: 60_000, finishWithinMs: 600_000, runEveryMs: 3_600_000 },
    });
    await operations.schedulePut(aSchedule({ rule: { cron: ["0 9 * * *"] } }));

    await toldAt("2026-03-02T09:00:00Z");
    await toldAt("2026-03-02T09:00:30Z");
    const notStarted = await toldAt("2026-03-02T09:01:31Z");
    const notFinished = await toldAt("2026-03-02T09:10:01Z");
    const missing = await toldAt("2026-03-02T09:30:01Z");

    assert.deepEqual(
      [notStarted, notFinished, missing],
      [
        ["A job of noop has not started in time"],
        ["A job of noop has not finished in time"],
        ["No job of noop has succeeded in time"],
      ],
    );
  });
});
