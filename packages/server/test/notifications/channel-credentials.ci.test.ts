/** Credentials of channels: how they are stored and shown, also beside servers that cannot decrypt them. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { pino } from "pino";

import type { Operations } from "../../src/app/operations.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { readSecretKeys, type SecretKey } from "../../src/engine/secrets/domain/sealed-secret.ts";
import type { NewSecret } from "../../src/engine/secrets/transactions/secrets.ts";
import { channelPlugin } from "../../src/notifications/channels/channel-plugin.ts";
import { checkChannel, type Channel } from "../../src/notifications/domain/channel.ts";
import { testMessage, type Send } from "../../src/notifications/domain/notification.ts";
import { openChannel } from "../../src/notifications/domain/sealed-channel.ts";
import { channelList, definitionReplace } from "../../src/notifications/store/channel.ts";
import {
  notificationInsert,
  notificationLease,
} from "../../src/notifications/store/notification.ts";
import { applyChannels } from "../../src/notifications/transactions/apply-channels.ts";
import { moduleOptionsOf } from "../../src/plugins/module-options.ts";
import { startPlugins } from "../../src/plugins/start-plugins.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { aSend } from "../plugins/a-plugin.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aReceiver } from "./a-receiver.ts";

const OLD_KEYS = present(readSecretKeys("0a".repeat(32)));
const NEW_KEYS = present(readSecretKeys("b1".repeat(32)));
const SIGNING = `whsec_${"hidden00".repeat(4)}`;
const URL_WITH_TOKENS = "http://127.0.0.1:1/hidden-path?token=hidden-query";
const LOGIN = { username: "hidden-user", password: "hidden-password" };
const QUIET = { from: "22:00", to: "22:01", timeZone: "Europe/Lisbon" };
const CHANNELS = [
  { name: "hook", kind: "webhook", url: URL_WITH_TOKENS, secret: SIGNING, quietHours: QUIET },
  { name: "chat", kind: "slack", url: URL_WITH_TOKENS },
  {
    name: "mail",
    kind: "email",
    host: "127.0.0.1",
    port: 1,
    from: "a@b.c",
    to: ["d@e.f"],
    ...LOGIN,
  },
  {
    name: "sms",
    kind: "sms",
    url: URL_WITH_TOKENS,
    fields: { key: "hidden-field", body: "${text}" },
    to: ["123"],
    ...LOGIN,
  },
];
const MESSAGE = testMessage("default", new Date(0));

/** Fails as a receiver does that quotes the whole request. */
const quote: Send = async (channel) => [
  { kind: "failed", error: JSON.stringify(channel), isRetryable: true },
];

interface Bench {
  readonly db: Database;
  readonly engine: StartedEngine;
  readonly operations: Operations;
  readonly keys: { now: readonly SecretKey[] };
  readonly stored: () => Promise<string>;
}

/** As a server of release 0.5 without a key stores them. */
async function storeInClear(db: Database): Promise<void> {
  const channels = CHANNELS.map((one) => checkChannel(one, "channel", new Map())).flatMap((one) =>
    one.kind === "channel" ? one.channel : [],
  );
  await db.transaction((tx) => definitionReplace(tx, 1, "channels", channels));
}

/** Starts a server with a key on a database whose channels are stored in clear. */
async function start(cleanup: Parameters<typeof anEngine>[1], send: Send = quote): Promise<Bench> {
  const db = await aDatabase(cleanup);
  const stored = async (): Promise<string> => JSON.stringify(await channelList(db, 1));
  await storeInClear(db);
  assert.match(await stored(), /hidden/);
  const keys = { now: OLD_KEYS };
  const engine = await anEngine(db, cleanup, { send, secretKeys: async () => keys.now });
  await until(async () => !(await stored()).includes("hidden"));
  return { db, engine, operations: engine.operations, keys, stored };
}

describe("the credentials of channels", () => {
  const cleanup = suiteCleanup();

  it("are encrypted at a start, kept when a listed channel is applied, and follow a key rotation", async () => {
    const { db, operations, keys, stored } = await start(cleanup);
    const plain = await aDatabase(cleanup);
    await storeInClear(plain);

    await operations.channelApply(await operations.channelList());
    assert.doesNotMatch(await stored(), /hidden/);
    keys.now = [...NEW_KEYS, ...OLD_KEYS];
    await operations.secretKeyRotate();

    const opened = (await channelList(db, 1)).map((one) => openChannel(NEW_KEYS, 1, one));
    assert.deepEqual(opened, await channelList(plain, 1));
  });

  it("are not stored by a server without a key", async () => {
    const db = await aDatabase(cleanup);

    for (const channel of CHANNELS) {
      await assert.rejects(applyChannels(db, 1, { channels: [channel], rules: [] }, []), {
        code: "secret_key_missing",
      });
    }

    assert.deepEqual(await channelList(db, 1), []);
  });

  it("are neither accepted nor sent for a host that may not get them without TLS", async (t) => {
    const receiver = await aReceiver(t);
    const plugin = channelPlugin("local", () => false);
    const plugins = await startPlugins([plugin], [], pino({ level: "silent" }));
    const { send, channelKinds } = moduleOptionsOf(plugins.all);
    const db = await aDatabase(cleanup);
    const chat = { name: "chat", kind: "slack", url: receiver.url } as const;

    for (const channel of [chat, { ...CHANNELS[2], security: "none" }, CHANNELS[3]]) {
      const wanted = { channels: [channel], rules: [] };
      await assert.rejects(applyChannels(db, 1, wanted, OLD_KEYS, channelKinds), /UNENCRYPTED/);
    }
    const results = await send(chat, randomUUID(), MESSAGE, t.signal);

    assert.match(JSON.stringify(results), /BATON_ALLOW_UNENCRYPTED/);
  });

  it("are not shown to viewers, also when a receiver quotes them", async () => {
    const { engine, operations } = await start(cleanup);
    const viewer = await engine.entrance.enterAs({
      name: "viewer",
      permissions: new Set(["channels:read"]),
    });

    for (const { name } of CHANNELS) await operations.channelTest(name);

    const shown = JSON.stringify([await viewer.channelList(), await viewer.deliveryList({})]);
    assert.match(shown, /"url":"http:\/\/127.0.0.1:1\/…".*\[redacted\]/);
    assert.doesNotMatch(shown, /hidden/);
  });

  it("can be secrets, unless these are missing, invalid or restricted to tasks", async (t) => {
    const { operations } = await start(cleanup, aSend("local"));
    const receiver = await aReceiver(t);
    const channel = {
      name: "hook",
      kind: "webhook",
      url: `${receiver.url}?token=\${secret.token}`,
      secret: "${secret.signing}",
    };
    await operations.channelApply({ channels: [channel], rules: [] });
    const errorAfter = async (secret: NewSecret): Promise<string> => {
      await operations.secretPut(secret);
      return (await operations.channelTest("hook")).error ?? "none";
    };

    assert.match(
      await errorAfter({ name: "token", value: "t0ken", tasks: ["channel:hook"] }),
      /"signing", which does not exist/,
    );
    assert.match(
      await errorAfter({ name: "signing", value: "wrong", tasks: ["channel:hook"] }),
      /channel\.secret is invalid/,
    );
    assert.match(
      await errorAfter({ name: "signing", value: SIGNING, tasks: ["pay"] }),
      /restricted/,
    );
    assert.equal(await errorAfter({ name: "signing", value: SIGNING, tasks: [] }), "none");
    assert.equal((await receiver.next()).url, "/hook?token=t0ken");
  });

  it("stay hidden when they are part of a recipient", async () => {
    const asked: string[] = [];
    const { operations } = await start(cleanup, async (channel) => {
      const to = "to" in channel ? channel.to : [];
      asked.push(...to);
      return to.map((recipient) => ({ kind: "delivered", recipient }));
    });
    const to = ["${secret.pager}@example.com"];
    await operations.secretPut({ name: "pager", value: "hidden-key", tasks: [] });
    await operations.channelApply({ channels: [{ ...CHANNELS[2], to }], rules: [] });

    const { recipient } = await operations.channelTest("mail");

    assert.deepEqual([asked, [recipient]], [["hidden-key@example.com"], to]);
  });

  it("make such a server retry, if it meets them encrypted", async (t) => {
    const { db } = await start(cleanup);
    // As that server reads them.
    const rows = await db.query<{ definition: Channel }>(sql`select definition from baton.channel`);

    const retries = rows.map(({ definition }) =>
      aSend("local")(definition, randomUUID(), MESSAGE, t.signal).then(
        (results) => results.every((result) => result.kind === "failed" && result.isRetryable),
        // The message comes back when its lease ends.
        () => true,
      ),
    );

    assert.deepEqual(await Promise.all(retries), [true, true, true, true]);
  });

  it("are left to the servers that have their key", async () => {
    const db = await aDatabase(cleanup);
    await applyChannels(db, 1, { channels: CHANNELS, rules: [] }, OLD_KEYS);
    await notificationInsert(db, [
      { id: randomUUID(), namespaceId: 1, channel: "chat", rule: undefined, message: MESSAGE },
    ]);
    const leasedCount = async (keys: readonly SecretKey[]): Promise<number> =>
      (
        await notificationLease(
          db,
          { limit: 10, leaseMs: 60_000 },
          keys.map(({ id }) => id),
          [],
        )
      ).length;

    assert.deepEqual(
      [await leasedCount([]), await leasedCount(NEW_KEYS), await leasedCount(OLD_KEYS)],
      [0, 0, 1],
    );
  });

  it("are not dropped silently when their key is lost", async () => {
    const { operations, keys } = await start(cleanup);
    const wanted = await operations.channelList();

    keys.now = NEW_KEYS;

    assert.match(
      (await operations.channelTest("mail")).error ?? "",
      /Cannot decrypt channel "mail"/,
    );
    await assert.rejects(operations.channelApply(wanted), { code: "secret_key_missing" });
    await assert.rejects(operations.secretKeyRotate(), { code: "secret_key_missing" });
    assert.deepEqual((await operations.channelApply({ channels: [], rules: [] })).channels, []);
  });
});
