import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";
import pg from "pg";

import { onServer, startTestPostgres } from "../../packages/server/test/run-postgres.ts";
import { localServer } from "../../packages/tasks/test/local-server.ts";
import { aStage, type Stage } from "../stage.ts";
import { anOwner } from "./an-owner.ts";

const echo = task({ name: "echo", run: (n: number) => n });
const NUMBERS = Array.from({ length: 20 }, (_, n) => n);

describe("with a limit of 20 connections", () => {
  for (const limited of ["cluster", "role", "database"])
    it(`of the ${limited}, three replicas with pools of three get through a rolling deployment`, async (t) => {
      const { replica } = await aSmallDatabase(aStage(t), limited);
      const running = [await replica("a"), await replica("b"), await replica("c")];
      const work = () => Promise.all(running.map((one) => one.work()));

      for (const name of ["d", "e", "f"]) {
        running.push(await replica(name));
        await work();
        await running.shift()?.stop();
        await work();
      }
    });

  it("a replica's own settings count beside a server without any", async (t) => {
    const { replica, connection } = await aSmallDatabase(aStage(t), "role");
    const rowsOf = async (text: string) =>
      (await onServer(connection, (db) => db.query<object>(text))).rows;
    await replica("a");

    await (await replica("b", { BATON_RETENTION_FINISHED_DAYS: "365" })).stop();
    await replica("c", { BATON_SECRETS_KEY: "a".repeat(64) });

    assert.deepEqual(await rowsOf("select value from baton.setting where name ~ 'FINISHED'"), [
      { value: "365" },
    ]);
    assert.deepEqual(await rowsOf("select distinct name from baton.server order by name"), [
      { name: "a" },
      { name: "c" },
    ]);
  });

  it("a replica sets secrets only through a server that has one of its keys", async (t) => {
    const { replica } = await aSmallDatabase(aStage(t), "role");
    const withKeys = async (host: string, ...digits: string[]) => {
      const BATON_SECRETS_KEY = digits.map((digit) => digit.repeat(64)).join();
      return (await replica(host, { BATON_SECRETS_KEY }, { serversMax: 1 })).baton;
    };
    const server = await withKeys("a", "1");
    const foreign = await withKeys("b", "2");
    const rotating = await withKeys("c", "3", "1");
    await using mounted = await localServer(
      foreign.dashboard({ path: "/baton", authorize: () => true }),
    );

    await assert.rejects(foreign.secrets.set("lost", "value", { tasks: [] }), {
      code: "secret_key_missing",
    });
    const response = await fetch(`${mounted.origin}/baton/api/v1/secrets/lost`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: '{"value":"value"}',
    });
    await rotating.secrets.set("guest", "value", { tasks: [] });
    await server.secrets.set("own", "value", { tasks: [] });

    assert.match(await response.text(), /secret_key_missing/);
    assert.deepEqual(
      (await foreign.secrets.list()).map(({ name }) => name),
      ["guest", "own"],
    );
  });

  it("a replica that reaches no other runs its own server", async (t) => {
    const { replica, connection } = await aSmallDatabase(aStage(t), "role");
    await replica("a");
    // With this key, no handshake succeeds.
    await onServer(connection, (db) =>
      db.query("update baton.embedded_peer set public_key = repeat('E', 43)"),
    );

    await (await replica("b")).work();
  });
});

async function aSmallDatabase(stage: Stage, limited: string) {
  const postgres = await startTestPostgres(limited === "cluster" ? { max_connections: "20" } : {});
  stage.after(() => postgres.stop());
  const { name, asAdmin, connection, url } = await anOwner(postgres.connection);
  if (limited !== "cluster") await asAdmin(`alter ${limited} ${name} connection limit 20`);
  const replica = async (host: string, own = {}, options = {}) => {
    // Settings of its own give it a process of its own, as another host would.
    const settings = { BATON_SERVER_NAME: host, BATON_LOG_LEVEL: "error", ...own };
    const baton = await embedBaton({
      databaseUrl: url,
      tasks: [echo],
      settings,
      connectTimeout: "90s",
      timeout: "90s",
      ...options,
    });
    const pool = [1, 2, 3].map(() => new pg.Client(url));
    const stop = () => baton.stop().then(() => Promise.all(pool.map((one) => one.end())));
    stage.after(stop);
    const work = async () => {
      const results = NUMBERS.map(async (n) => (await baton.enqueue(echo, n)).result());
      assert.deepEqual(await Promise.all(results), NUMBERS);
    };
    // Baton gets the first choice.
    await work();
    for (const client of pool) await client.connect();
    return { work, stop, baton };
  };
  return { replica, connection };
}
