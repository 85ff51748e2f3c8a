import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { LOCAL_ADMINISTRATOR, type Caller, type Permission } from "../../src/base/scope.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";

describe("the search for app events", () => {
  const cleanup = suiteCleanup();

  it("finds them, and shows them only as far as the caller may read them", async () => {
    const engine = await anEngine(await aDatabase(cleanup), cleanup);
    const as = (caller: Partial<Caller>, namespace = "default") =>
      engine.entrance.enterAs({ ...LOCAL_ADMINISTRATOR, ...caller }, namespace);
    const having = (...permissions: Permission[]) => as({ permissions: new Set(permissions) });
    const admin = await as({});
    await admin.taskPut({ name: "mail" });
    await (await as({}, "other")).taskPut({ name: "mail" });
    await admin.appSubscriptionPut({ event: "placed", task: "mail", filter: "payload.total > 0" });
    await admin.appEventEmit({
      name: "placed",
      id: "good",
      payload: '{"id":4725,"total":1}',
      tags: ["vip"],
    });
    await admin.appEventEmit({ name: "placed", id: "bad", payload: '{"id":4725}' });
    await admin.appEventEmit({ name: "typo", id: "lost", payload: '{"id":14725,"odd":"\\u0000"}' });
    const jobId = present((await admin.appEventGet("placed", "good")).deliveries[0]?.jobId);
    const find = async (query: string, caller = admin, cursor?: string): Promise<string[]> => {
      const { items, nextCursor } = await caller.search({ query, kind: "event", limit: 1, cursor });
      const hits = items.map(
        (hit) => `${hit.eventId} ${hit.state} ${hit.field}${hit.error ? "!" : ""}`,
      );
      return nextCursor ? [...hits, ...(await find(query, caller, nextCursor))] : hits;
    };

    for (const query of ["4725", "input.id=4725"])
      assert.deepEqual(await find(query), ["bad quarantined input!", "good delivered input"]);
    assert.deepEqual(await find("lost"), ["lost untaken id"]);
    assert.deepEqual(await find("vip"), ["good delivered tags"]);
    assert.deepEqual(await find("total bad"), ["bad quarantined error!"]);
    assert.deepEqual(await find("4725", await as({}, "other")), []);
    const viewer = await having("jobs:read", "app_events:read");
    assert.deepEqual(await find("total", viewer), []);
    assert.deepEqual(await find("bad", viewer), ["bad quarantined id"]);
    assert.equal((await viewer.jobExplain(jobId)).events?.[0]?.id, "good");
    for (const caller of [await having("jobs:read"), await as({ tasks: new Set(["mail"]) })]) {
      await assert.rejects(find("placed", caller), { code: "permission_denied" });
      assert.deepEqual((await caller.jobExplain(jobId)).events, []);
    }
  });
});
