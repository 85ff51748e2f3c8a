import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { PLATFORM } from "@baton/sdk/internal";

import { aDatabaseConnection } from "../../test/database.ts";
import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { hostsOf } from "./connection-string.ts";
import { openDatabase } from "./db.ts";
import { withRetry } from "./retry.ts";
import { sql } from "./sql.ts";

describe("hostsOf", () => {
  const single = "postgres://baton:a%2Cb@db:5432/baton?sslmode=no-verify";
  for (const [given, expected] of [
    [single, [single]],
    [
      "postgresql://baton:x@a:5432,[::1]:5433,c/baton?target_session_attrs=read-write",
      [
        "postgresql://baton:x@a:5432/baton?target_session_attrs=read-write",
        "postgresql://baton:x@[::1]:5433/baton?target_session_attrs=read-write",
        "postgresql://baton:x@c/baton?target_session_attrs=read-write",
      ],
    ],
    ["postgres://a,b", ["postgres://a", "postgres://b"]],
  ] as const) {
    it(`finds ${expected.length} in ${JSON.stringify(given)}`, () => {
      assert.deepEqual(
        hostsOf(given, {}).map(({ url }) => url.replace(/.uselibpqcompat=true&sslmode=\w+/, "")),
        expected,
      );
    });
  }
});

describe("a database without TLS", () => {
  it("names sslmode=disable if TLS is required", async (t) => {
    const { host, port, user, database } = await aDatabaseConnection(t);
    const proxy = await aTcpProxy(
      t,
      `${host}${PLATFORM.hasUnixSockets ? "/.s.PGSQL." : ":"}${port}`,
    );
    const connectionString = `postgres://${user}@${proxy.address}/${database}?sslmode=require`;
    const db = openDatabase({
      connection: { connectionString },
      connectionsMax: 1,
      applicationName: "test",
      onError: () => undefined,
    });
    t.after(() => db.close());

    await assert.rejects(db.query(sql`select`), /write sslmode=disable/);
  });
});

describe("a database with several servers", () => {
  it("goes to another one when its own is gone", async (t) => {
    const connection = await aDatabaseConnection(t);
    const socket = `${connection.host}${PLATFORM.hasUnixSockets ? "/.s.PGSQL." : ":"}${connection.port}`;
    const [first, second] = await Promise.all([aTcpProxy(t, socket), aTcpProxy(t, socket)]);
    const user = `${connection.user}:${String(connection.password)}`;
    const hosts = `${first.address},${second.address}`;
    const db = openDatabase({
      connection: { connectionString: `postgres://${user}@${hosts}/${connection.database}` },
      connectionsMax: 2,
      applicationName: "test",
      onError: () => undefined,
    });
    t.after(() => db.close());
    assert.deepEqual(await db.query(sql`select 1 as one`), [{ one: 1 }]);

    first.moveTo("127.0.0.1:1");

    const rows = await withRetry(db, () => db.query(sql`select 2 as two`));
    assert.deepEqual(rows, [{ two: 2 }]);
  });
});
