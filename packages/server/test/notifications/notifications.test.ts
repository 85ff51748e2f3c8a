/** Notifications from the event to its receiver. Each test has a namespace of its own. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { before, describe, it, type TestContext } from "node:test";
import { Webhook } from "standardwebhooks";

import type { Operations } from "../../src/app/operations.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { createSend } from "../../src/notifications/channels/send.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aReceiver, type Receiver } from "./a-receiver.ts";

const SECRET = `whsec_${randomBytes(32).toString("base64")}`;

interface Bench {
  readonly namespace: string;
  readonly operations: Operations;
  readonly receiver: Receiver;
  /** Submits jobs of "send-mail" that die. @returns their ids */
  readonly die: (count?: number) => Promise<readonly string[]>;
}

describe("notifications", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, { send: createSend("local") });
  });

  /** Moves the clock past grouping windows and back-offs until something has happened. */
  const skippingTo = async <Result>(event: Promise<Result>): Promise<Result> => {
    let hasCome = false;
    const skipping = until(async () => {
      await engine.skipTime(500);
      return hasCome;
    });
    const [result] = await Promise.all([event.finally(() => (hasCome = true)), skipping]);
    return result;
  };
  const start = async (t: TestContext): Promise<Bench> => {
    const namespace = `n-${randomBytes(4).toString("hex")}`;
    const worker = await aPlayedWorker(engine, { namespace, tasks: [{ name: "send-mail" }] });
    const operations = await engine.entrance.enter({ namespace });
    const die = async (count = 1): Promise<readonly string[]> => {
      const job = { task: "send-mail", input: "1", maxAttempts: 1 };
      const jobs = await operations.submit(Array.from({ length: count }, () => job));
      const error = { code: "smtp_refused", message: "mailbox full" };
      for (const _ of jobs) {
        const ref = refOf(await worker.job());
        await worker.connection.outcomes([{ ...ref, kind: "failed", error, durationMs: 1 }]);
      }
      return jobs.map(({ jobId }) => jobId);
    };
    const receiver = await aReceiver(t);
    const next = () => skippingTo(receiver.next());
    return { namespace, operations, receiver: { ...receiver, next }, die };
  };
  const webhook = ({ url }: Receiver) => ({ name: "ops", kind: "webhook", url, secret: SECRET });
  const rule = { name: "dead", events: ["job_dead"], channels: ["ops"], groupMs: 0 };

  it("tell of a dead job by a signed webhook", async (t) => {
    const { operations, receiver, die } = await start(t);
    await operations.channelApply({ channels: [webhook(receiver)], rules: [rule] });

    const [jobId] = await die();
    const { headers, body } = await receiver.next();

    assert.partialDeepStrictEqual(new Webhook(SECRET).verify(body, headers), {
      type: "job_dead",
      data: {
        title: "A job of send-mail is dead",
        rule: "dead",
        subject: "send-mail",
        count: 1,
        jobs: [{ id: jobId, error: { code: "smtp_refused", message: "mailbox full" } }],
      },
    });
  });

  it("go to the channels that a task names in notify, and by the rules that it names", async (t) => {
    const { operations, receiver, die } = await start(t);
    const others = { ...rule, name: "others", tasks: ["other"] };
    await operations.channelApply({ channels: [webhook(receiver)], rules: [others] });
    const notifiedBy = async (notify: readonly string[]) => {
      await operations.taskPut({ name: "send-mail", notify });
      await die();
      const message = JSON.parse((await receiver.next()).body);
      return [message.data.rule, message.data.title];
    };

    assert.deepEqual(await notifiedBy(["others"]), ["others", "A job of send-mail is dead"]);
    assert.deepEqual(await notifiedBy(["ops"]), ["(notify)", "A job of send-mail is dead"]);
  });

  it("go to the channels that a workflow names in notify", async (t) => {
    const { operations, receiver } = await start(t);
    await operations.channelApply({ channels: [webhook(receiver)], rules: [] });
    const steps = { end: { end: { state: "failed", reason: "no stock" } } };
    await operations.workflowPut({ name: "order", notify: ["ops"], steps });

    await operations.runStart({ workflow: "order", input: "null" });

    assert.match((await receiver.next()).body, /"title":"A run of order has failed"/);
  });

  it("go to the channels that a schedule names in notify", async (t) => {
    const { namespace, operations, receiver } = await start(t);
    const worker = await aPlayedWorker(engine, { namespace, tasks: [{ name: "close" }] });
    await operations.channelApply({ channels: [webhook(receiver)], rules: [] });
    await operations.schedulePut({
      name: "nightly",
      rule: { cron: ["0 0 1 1 *"] },
      policy: { notify: ["ops"] },
      job: { task: "close", input: "null", maxAttempts: 1 },
    });

    await operations.scheduleRun("nightly");
    const ref = refOf(await worker.job());
    const error = { code: "no_money", message: "no money" };
    await worker.connection.outcomes([{ ...ref, kind: "failed", error, durationMs: 1 }]);

    const { data } = JSON.parse((await receiver.next()).body);
    assert.deepEqual([data.rule, data.title], ["(notify)", "A job of close is dead"]);
  });

  it("say in the log of deliveries that notify names no channel", async (t) => {
    const { operations, die } = await start(t);
    await operations.taskPut({ name: "send-mail", notify: ["nowhere"] });

    await die();
    await skippingTo(until(async () => (await operations.deliveryList({})).items.length === 1));

    const [delivery] = (await operations.deliveryList({})).items;
    assert.equal(delivery?.outcome, "failed");
    assert.match(
      delivery.error ?? "",
      /no channel or rule "nowhere"; notify of send-mail names it/,
    );
  });

  it("tell of workers that left or were lost", async (t) => {
    const { namespace, operations, receiver } = await start(t);
    const workers = { ...rule, events: ["worker_left", "worker_lost"], workers: ["night-*"] };
    await operations.channelApply({ channels: [webhook(receiver)], rules: [workers] });
    const aWorker = async (name: string, more: object = {}) =>
      aPlayedWorker(engine, { namespace, name, tasks: [{ name: "t" }], ...more });

    for (const name of ["day-1", "night-1"]) {
      const { connection } = await aWorker(name);
      connection.drain();
      await connection.closed(true);
    }
    const left = await receiver.next();
    await (await aWorker("night-2", { leaseMs: 2_000 })).connection.closed(false);
    const lost = await receiver.next();

    assert.match(left.body, /"title":"The worker night-1 has left"/);
    assert.match(lost.body, /"title":"The worker night-2 was lost"/);
  });

  it("come again with the same id until they are delivered", async (t) => {
    const { operations, receiver, die } = await start(t);
    await operations.channelApply({ channels: [webhook(receiver)], rules: [rule] });
    receiver.answer(503);

    await die();
    const first = await receiver.next();
    receiver.answer(200);
    const second = await receiver.next();

    assert.equal(second.headers["webhook-id"], first.headers["webhook-id"]);
    await until(async () => (await operations.deliveryList({})).items.length === 2);
    const { items } = await operations.deliveryList({});
    assert.deepEqual(
      items.map(({ attempt, outcome }) => [attempt, outcome]),
      [
        [2, "delivered"],
        [1, "retry"],
      ],
    );
  });

  it("put jobs of one task together", async (t) => {
    const { operations, receiver, die } = await start(t);
    const slow = { ...rule, groupMs: 600_000 };
    await operations.channelApply({ channels: [webhook(receiver)], rules: [slow] });

    await die(7);
    await until(async () => {
      await engine.skipTime(0);
      return (await db.query(sql`select from baton.notification_group where count = 7`)).length > 0;
    });
    await engine.skipTime(600_000);
    const { body } = await receiver.next();

    assert.match(body, /"title":"7 jobs of send-mail are dead"/);
    assert.match(body, /and 2 more/);
  });
});
