/** What ends with a revoked key, and when a revocation is refused. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { createHttpApp } from "../../src/api/http/http.ts";
import type { Operations } from "../../src/app/operations.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";

async function aSite(t: TestContext) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const { entrance, operations } = await anEngine(db, cleanup, { access: {} });
  const app = createHttpApp({ entrance, version: "0.0.0" });
  cleanup.after(() => app.close());
  const as = async (authorization: string): Promise<Operations> =>
    entrance.enter({ namespace: undefined, from: { authorization } });
  const aKey = async (by: Operations, name: string, limits: object = {}) => {
    const { id, key } = await by.keyCreate({ name, roles: ["admin"], ...limits });
    return { id, key, calls: await as(key) };
  };
  const statusesOf = (...keys: readonly { readonly key: string }[]) =>
    Promise.all(
      keys.map(async ({ key }) => {
        const headers = { authorization: key };
        return (await app.inject({ url: "/api/v1/whoami", headers })).statusCode;
      }),
    );
  return { db, app, as, aKey, statusesOf, owner: await aKey(operations, "owner") };
}

describe("revoking a key", () => {
  it("ends the keys that it has created, at any depth and through its tokens", async (t) => {
    const { as, aKey, statusesOf, owner } = await aSite(t);
    const contractor = await aKey(owner.calls, "contractor");
    const namesake = await aKey((await aKey(owner.calls, "contractor")).calls, "other");
    const { token } = await contractor.calls.sessionOpen(undefined);
    const laptop = await aKey(await as(token), "laptop");
    const phone = await aKey(laptop.calls, "phone");

    const listed = await owner.calls.keyList(contractor.id);
    const ended = await owner.calls.keyRevoke(contractor.id);

    assert.deepEqual(listed.map(({ name }) => name).toSorted(), ["laptop", "phone"]);
    assert.deepEqual(ended, [laptop.id, phone.id]);
    assert.deepEqual(await statusesOf(contractor, laptop, phone, namesake), [401, 401, 401, 200]);
  });

  it("keeps the keys that the operator names, and refuses a mistyped id", async (t) => {
    const { app, aKey, statusesOf, owner } = await aSite(t);
    const contractor = await aKey(owner.calls, "contractor");
    const service = await aKey(contractor.calls, "service");
    const laptop = await aKey(contractor.calls, "laptop");
    const revoke = async (keep: string) => {
      const url = `/api/v1/keys/${contractor.id}?keep=${keep}`;
      const headers = { authorization: owner.key };
      return (await app.inject({ method: "DELETE", url, headers })).statusCode;
    };

    assert.deepEqual([await revoke("0123"), await revoke(service.id)], [400, 204]);

    assert.deepEqual(await statusesOf(contractor, laptop, service), [401, 401, 200]);
  });

  it("lets it create no key on a server that has not noticed yet", async (t) => {
    const { aKey, owner } = await aSite(t);
    const contractor = await aKey(owner.calls, "contractor");

    await owner.calls.keyRevoke(contractor.id);

    await assert.rejects(aKey(contractor.calls, "late"), { code: "unauthenticated" });
  });

  it("stops before the last administrator, unless it is forced", async (t) => {
    const { aKey, statusesOf, owner } = await aSite(t);
    await aKey(owner.calls, "tenant", { namespaces: ["billing"] });

    await assert.rejects(owner.calls.keyRevoke(owner.id, { keep: ["all"] }), {
      code: "change_refused",
      message: /No administrator's key would be left/,
    });
    await owner.calls.keyRevoke(owner.id, { force: true });

    assert.deepEqual(await statusesOf(owner), [401]);
  });

  it("stops a successor from ending its own key with the old one", async (t) => {
    const { aKey, statusesOf, owner } = await aSite(t);
    const next = await aKey(owner.calls, "next");

    await assert.rejects(next.calls.keyRevoke(owner.id), { message: /Your own key/ });
    await next.calls.keyRevoke(owner.id, { keep: [next.id] });

    assert.deepEqual(await statusesOf(owner, next), [401, 200]);
  });

  it("asks about keys of an earlier release, which recorded only the creator's name", async (t) => {
    const { db, aKey, statusesOf, owner } = await aSite(t);
    const contractor = await aKey(owner.calls, "contractor");
    const laptop = await aKey(contractor.calls, "laptop");
    await db.query(sql`update baton.credential set has_origin = false, created_with = null`);

    await assert.rejects(owner.calls.keyRevoke(contractor.id), {
      code: "change_refused",
      message: new RegExp(laptop.id),
    });
    await owner.calls.keyRevoke(contractor.id, { force: true });

    assert.deepEqual(await statusesOf(laptop, owner), [401, 200]);
  });
});
