/** Notifications from the event to its receiver. Each test has a namespace of its own. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { before, describe, it, type TestContext } from "node:test";
import { SMTPServer } from "smtp-server";
import { Webhook } from "standardwebhooks";

import type { Operations } from "../../src/app/operations.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { DeliveryView } from "../../src/notifications/domain/notification.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { aSend } from "../plugins/a-plugin.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aReceiver, type Receiver } from "./a-receiver.ts";

const SECRET = `whsec_${randomBytes(32).toString("base64")}`;

interface Bench {
  readonly namespace: string;
  readonly operations: Operations;
  readonly receiver: Receiver;
  /** Submits jobs of "send-mail" that die. @returns their ids */
  readonly die: (count?: number, message?: string) => Promise<readonly string[]>;
}

describe("notifications", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, { send: aSend("local") });
    engine.announce({ grpcAddress: undefined, httpAddress: "http://baton.test:7700" });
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
    const die = async (count = 1, message = "mailbox full"): Promise<readonly string[]> => {
      const job = { task: "send-mail", input: "1", maxAttempts: 1 };
      const jobs = await operations.submit(Array.from({ length: count }, () => job));
      const error = { code: "smtp_refused", message };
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
  const deliveries = async (
    operations: Operations,
    count: number,
  ): Promise<readonly DeliveryView[]> => {
    await skippingTo(until(async () => (await operations.deliveryList({})).items.length >= count));
    return (await operations.deliveryList({})).items;
  };
  const outcomesOf = (log: readonly DeliveryView[]): readonly string[] =>
    log.map(({ recipient, attempt, outcome }) => `${recipient} ${attempt} ${outcome}`).toSorted();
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

  it("name the run, its step and its error, and link to it", async (t) => {
    const { namespace, operations, receiver } = await start(t);
    const worker = await aPlayedWorker(engine, { namespace, tasks: [{ name: "charge" }] });
    await operations.channelApply({ channels: [webhook(receiver)], rules: [] });
    const steps = { pay: { task: "charge", maxAttempts: 1 } };
    await operations.workflowPut({ name: "order", notify: ["ops"], steps });

    const { runId: id } = await operations.runStart({
      workflow: "order",
      input: "null",
      correlationId: "o-1",
    });
    const error = { code: "declined", message: "card declined" };
    await worker.connection.outcomes([
      { ...refOf(await worker.job()), kind: "failed", error, durationMs: 1 },
    ]);
    const { data } = JSON.parse((await receiver.next()).body);

    const url = `http://baton.test:7700/ui/runs/${id}?namespace=${namespace}`;
    const message = "Step pay failed: card declined";
    assert.deepEqual(data.runs, [
      { id, url, correlationId: "o-1", step: "pay", error: { code: "declined", message } },
    ]);
    assert.equal(data.text, `A run of order has failed\n${id}: declined: ${message}\n${url}`);
  });

  it("call a webhook back once for each run when the rule does not wait to repeat", async (t) => {
    const { operations, receiver } = await start(t);
    const callback = { ...rule, events: ["run_succeeded"], repeatMs: 0 };
    await operations.channelApply({ channels: [webhook(receiver)], rules: [callback] });
    await operations.workflowPut({
      name: "order",
      steps: { end: { end: { state: "succeeded" } } },
    });

    const runs = await Promise.all(
      Array.from({ length: 210 }, () => operations.runStart({ workflow: "order", input: "null" })),
    );
    const named: string[] = [];
    for (const _ of runs) named.push(JSON.parse((await receiver.next()).body).data.runs[0].id);

    assert.deepEqual(named.toSorted(), runs.map(({ runId }) => runId).toSorted());
  });

  it("wait as long as Retry-After asks, and keep their body", async (t) => {
    const { operations, receiver, die } = await start(t);
    await operations.channelApply({ channels: [webhook(receiver)], rules: [rule] });
    receiver.answer((_, response) => response.writeHead(429, { "retry-after": "30" }).end());

    await die();
    const first = await receiver.next();
    receiver.answer(200);
    const second = await receiver.next();

    assert.equal(second.body, first.body);
    const [later, earlier] = await deliveries(operations, 2);
    assert.ok(Number(later?.at) - Number(earlier?.at) >= 30_000);
  });

  it("go again only to the phone numbers that failed transiently", async (t) => {
    const { operations, receiver, die } = await start(t);
    const to = ["+1001", "+1002", "+1003"];
    const phone = { name: "ops", kind: "sms", url: receiver.url, format: "json", to };
    const fields = { to: "${to}", text: "${text}" };
    await operations.channelApply({ channels: [{ ...phone, fields }], rules: [rule] });
    const statuses = new Map([
      ["+1001", [400]],
      ["+1002", [503]],
    ]);
    const asked: string[] = [];
    receiver.answer(({ body }, response) => {
      const number: string = JSON.parse(body).to;
      asked.push(number);
      response.writeHead(statuses.get(number)?.shift() ?? 200).end("said\0");
    });

    const [jobId] = await die();
    const log = await deliveries(operations, 4);

    assert.deepEqual(outcomesOf(log), [
      "+1001 1 failed",
      "+1002 1 retry",
      "+1002 2 delivered",
      "+1003 1 delivered",
    ]);
    assert.deepEqual(asked.toSorted(), ["+1001", "+1002", "+1002", "+1003"]);
    assert.match(
      (await receiver.next()).body,
      new RegExp(`is dead http://baton.test:7700/ui/jobs/${jobId}`),
    );
  });

  it("go again only to the e-mail addresses that failed transiently", async (t) => {
    const { operations, die } = await start(t);
    const codes = new Map([
      ["busy@example.com", [451, 451]],
      ["gone@example.com", [550]],
    ]);
    const mails: { readonly to: readonly string[]; readonly content: string }[] = [];
    const server = new SMTPServer({
      authOptional: true,
      logger: false,
      onRcptTo: ({ address }, _, callback) => {
        const responseCode = codes.get(address)?.shift();
        callback(
          responseCode === undefined ? null : Object.assign(new Error("not now"), { responseCode }),
        );
      },
      onData: (stream, { envelope }, callback) => {
        const to = envelope.rcptTo.map(({ address }) => address);
        stream.once("end", callback);
        void text(stream).then((content) => mails.push({ to, content }));
      },
    });
    const listener = server.listen(0, "127.0.0.1");
    await once(listener, "listening");
    t.after(() => new Promise<void>((resolve) => server.close(resolve)));
    const address = listener.address();
    assert(address !== null && typeof address === "object");
    const to = ["Ada <ada@Bücher.example>", "Busy <busy@example.com>", "gone@example.com"];
    const mail = {
      name: "ops",
      kind: "email",
      host: "127.0.0.1",
      port: address.port,
      security: "none",
    };
    await operations.channelApply({
      channels: [{ ...mail, from: "baton@example.com", to }],
      rules: [{ ...rule, title: "${jobs[0].error.message}" }],
    });

    await die(1, "full\r\nBcc: eve@example.com");
    const log = await deliveries(operations, 5);

    assert.deepEqual(outcomesOf(log), [
      `${to[0]} 1 delivered`,
      ...[`${to[1]} 1 retry`, `${to[1]} 2 retry`, `${to[1]} 3 delivered`],
      `${to[2]} 1 failed`,
    ]);
    assert.deepEqual(
      mails.map((one) => one.to),
      [["ada@bücher.example"], ["busy@example.com"]],
    );
    assert.match(mails[0]?.content ?? "", /^Subject: full Bcc: eve@example.com\r$/m);
  });

  it("reach other channels while one receiver hangs", async (t) => {
    const { operations, receiver, die } = await start(t);
    const hanging = await aReceiver(t);
    hanging.answer(() => undefined);
    const callback = {
      name: "all",
      events: ["run_succeeded"],
      channels: ["hanging"],
      groupMs: 0,
      repeatMs: 0,
    };
    const channels = [webhook(receiver), { ...webhook(hanging), name: "hanging" }];
    await operations.channelApply({ channels, rules: [rule, callback] });
    t.after(() => operations.channelApply({ channels: [], rules: [] }));
    await operations.workflowPut({
      name: "order",
      steps: { end: { end: { state: "succeeded" } } },
    });
    await Promise.all(
      Array.from({ length: 60 }, () => operations.runStart({ workflow: "order", input: "null" })),
    );
    await skippingTo(hanging.next());

    await die();
    await receiver.next();

    assert.deepEqual((await operations.deliveryList({ channel: "hanging" })).items, []);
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
