/** Copies and failovers of a real PostgreSQL, which all see one bucket. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import type pg from "pg";

import { DEFAULT_NAMESPACE, LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { openDatabase } from "../../src/db/db.ts";
import { startEmbeddedPostgres } from "../../src/db/embedded/embedded.ts";
import {
  connected,
  promote,
  REPLICATION_SETTINGS,
  startStandby,
} from "../../src/db/embedded/standby.ts";
import { migrate } from "../../src/db/migrate.ts";
import { sql } from "../../src/db/sql.ts";
import { BucketOwnership } from "../../src/values/dispatch/bucket-ownership.ts";
import type { Bucket } from "../../src/values/dispatch/bucket.ts";
import { ValueStore } from "../../src/values/dispatch/value-store.ts";
import type { ServerFacts } from "../../src/values/domain/succession.ts";
import { ownershipRefusals } from "../../src/values/store/bucket-ownership.ts";
import { testCleanup } from "../suite.ts";

const quiet = (): void => undefined;

/** Production has stored one value that nothing refers to, so each database wants to delete it. */
async function aProduction(t: TestContext) {
  const cleanup = testCleanup(t);
  const objects = new Map<string, Uint8Array>();
  const bucket: Bucket = {
    put: async (key, data) => void objects.set(key, data),
    get: async (key) => objects.get(key),
    delete: async (keys) => keys.forEach((key) => objects.delete(key)),
    list: async () => [],
    check: async () => undefined,
    close: quiet,
  };
  const serverOn = (connection: pg.ClientConfig, facts: Partial<ServerFacts> = {}) => {
    const db = openDatabase({
      connection,
      connectionsMax: 2,
      applicationName: "test",
      onError: quiet,
    });
    let closed: Promise<void> | undefined;
    const stop = () => (closed ??= db.close());
    cleanup.after(stop);
    const options = { store: "s3://b/p", isStated: true, address: "db", onChange: quiet, ...facts };
    const ownership = new BucketOwnership(db, bucket, options);
    const values = new ValueStore(db, { ...bucket, ownership }, quiet);
    return {
      ...{ db, stop, ownership },
      upload: () => {
        const part = {
          ...DEFAULT_NAMESPACE,
          caller: LOCAL_ADMINISTRATOR,
          id: randomUUID(),
          index: 0,
        };
        return values.put(part, Buffer.from("value"), undefined);
      },
      /** A pass of the prune loop, this long after the previous one. */
      pruneAfter: async (minutes: number) => {
        await db.query(
          sql`update baton.bucket_ownership set requested_at = requested_at - make_interval(mins => ${minutes})`,
        );
        await ownership.checkOnce();
        await values.sweep();
        const valueCount = [...objects.keys()].filter((key) => key !== "owner.json").length;
        return { valueCount, isReported: (await ownershipRefusals(db)).length > 0 };
      },
    };
  };
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-copies-"));
  cleanup.after(() => rm(directory, { recursive: true, force: true }));
  await chmod(directory, 0o711);
  const at = (name: string) => ({
    dataDirectory: path.join(directory, name),
    isThrowAway: true,
    settings: REPLICATION_SETTINGS,
  });
  const primary = await startEmbeddedPostgres(at("primary"));
  cleanup.after(() => primary.stop());
  await connected(primary, (client) => client.query("create database production"));
  const connection = { ...primary.connection, database: "production" };
  const first = serverOn(connection);
  await migrate(first.db);
  await first.ownership.checkOnce();
  await first.upload();
  await first.db.query(sql`update baton.stored_value set written_at = now() - interval '1 day'`);
  await first.stop();
  return {
    ...{ objects, serverOn },
    production: serverOn(connection),
    fromTemplate: async () => {
      await connected(primary, (client) =>
        client.query("create database copy template production"),
      );
      return { ...connection, database: "copy" };
    },
    promotedStandby: async (name = "standby") => {
      const standby = await startStandby(primary, at("primary").dataDirectory, at(name));
      cleanup.after(() => standby.stop());
      await promote(standby);
      return { ...standby.connection, database: "production" };
    },
  };
}

const WAITS = { valueCount: 1, isReported: false };
const REFUSES = { valueCount: 1, isReported: true };
const DELETES = { valueCount: 0, isReported: false };

describe("the bucket of a database", () => {
  it("is left alone by a logical copy, until an operator claims it there", async (t) => {
    const { production, serverOn, fromTemplate, objects } = await aProduction(t);
    const connection = await fromTemplate();
    const [stated, adopted] = [serverOn(connection), serverOn(connection, { isStated: false })];
    const before = new Map(objects);

    await adopted.upload();
    for (const copy of [adopted, stated, stated])
      assert.deepEqual(await copy.pruneAfter(600), REFUSES);
    assert.deepEqual(objects, before);

    await stated.db.query(sql`select baton.claim_bucket()`);
    assert.deepEqual(await adopted.pruneAfter(0), DELETES);
    assert.equal(await production.ownership.mayDelete(), false);
  });

  it("goes to a promoted standby at the same address, an hour after a failover", async (t) => {
    const { serverOn, promotedStandby } = await aProduction(t);
    const connection = await promotedStandby();
    const successor = serverOn(connection);

    for (const facts of [{ address: "staging" }, { isStated: false }])
      assert.deepEqual(await serverOn(connection, facts).pruneAfter(0), REFUSES);
    assert.deepEqual(await successor.pruneAfter(0), WAITS);
    assert.deepEqual(await successor.pruneAfter(50), WAITS);
    assert.deepEqual(await serverOn(connection, { address: "staging" }).pruneAfter(11), WAITS);
    assert.deepEqual(await successor.pruneAfter(0), DELETES);
  });

  it("stays with a live primary, although a physical copy has its address, settings and claim", async (t) => {
    const { production, serverOn, promotedStandby } = await aProduction(t);
    await production.db.query(sql`select baton.claim_bucket()`);
    const copy = serverOn(await promotedStandby());

    await copy.pruneAfter(0);
    await production.ownership.checkOnce();

    assert.deepEqual([await copy.pruneAfter(600), await copy.pruneAfter(600)], [REFUSES, REFUSES]);
    assert.deepEqual(await production.pruneAfter(0), DELETES);
  });

  it("goes to neither of two databases that both look like its successor", async (t) => {
    const { serverOn, promotedStandby } = await aProduction(t);
    const rivals = [serverOn(await promotedStandby("a")), serverOn(await promotedStandby("b"))];

    for (const rival of rivals) await rival.pruneAfter(0);

    for (const rival of rivals) assert.deepEqual(await rival.pruneAfter(600), REFUSES);
  });

  it("gets its first owner only from a server that was given the store", async (t) => {
    const { production, serverOn, fromTemplate, objects } = await aProduction(t);
    objects.delete("owner.json");

    assert.deepEqual(
      await serverOn(await fromTemplate(), { isStated: false }).pruneAfter(0),
      REFUSES,
    );
    assert.deepEqual(await production.pruneAfter(0), DELETES);
  });
});
