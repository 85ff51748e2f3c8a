/** Equivalents for concurrency, rates, groups and order. */
import assert from "node:assert/strict";

import { RateLimited } from "@baton/sdk";

import { fail, type Case } from "./a-scene.ts";

const key = "${input.group}";

export const LIMIT_CASES = {
  async "limit with count"(s) {
    await Promise.all([s.serve(s.hold), s.serve(s.hold)]);
    await s.client.limits.set({ name: "one", queue: "default", count: 1 });
    await s.reach(await s.add(1), "running");
    const second = await s.add(2);
    await s.reach(second, "waiting");
    s.release();
    assert.equal(await second.result(), 2);
  },
  async "limit with key and count"(s) {
    await s.serve(s.hold, { limits: [{ key, count: 1 }] });
    await s.reach(await s.add({ group: "a" }), "running");
    const [same, other] = [await s.add({ group: "a" }), await s.add({ group: "b" })];
    await s.reach(other, "running");
    await s.reach(same, "waiting");
    s.release();
    assert.deepEqual(await same.result(), { group: "a" });
  },
  async rate(s) {
    await s.serve(undefined, { limits: [{ key, rate: { count: 1, perMs: 3_600_000 } }] });
    await (await s.add({ group: "a" })).result();
    const same = await s.add({ group: "a" });
    await (await s.add({ group: "b" })).result();
    assert.equal((await s.reach(same, "waiting")).attempt, 0);
  },
  async RateLimited(s) {
    const refused = () => Promise.reject(new RateLimited(3_600_000));
    await s.serve(refused, { limits: [{ count: 100 }], maxAttempts: 1 });
    await s.reach(await s.add(1), "scheduled", 1);
    await s.reach(await s.add(2), "waiting");
    assert.deepEqual(s.started, [1]);
  },
  async ordered(s) {
    await s.serve(fail, { limits: [{ key, ordered: true }], maxAttempts: 2 });
    const [first, second] = [1, 2].map((n) => ({ group: "a", n }));
    const [blocker, blocked] = [await s.add(first), await s.add(second)];
    await s.reach(blocker, "dead");
    assert.equal((await blocked.get()).state, "waiting");
    await s.client.limits.skip(blocker.id);
    await s.reach(blocked, "dead");
    assert.deepEqual(s.started, [first, first, second, second]);
  },
  async weight(s) {
    await s.serve(undefined, { limits: [{ key, weight: 1 }] }, { slots: 1 });
    await s.client.queues.pause("default");
    const [a, b] = [{ group: "a" }, { group: "b" }];
    const jobs = await s.client.enqueueMany("work", [a, a, a, b, b, b]);
    await s.client.queues.resume("default");
    await jobs.results();
    assert.deepEqual(s.started, [a, b, a, b, a, b]);
  },
  async 'whenFull: "refuse"'(s) {
    await s.serve(undefined, { limits: [{ key, count: 1, whenFull: "refuse" }] });
    await s.add({ group: "a" }, { delay: "1h" });
    await assert.rejects(s.add({ group: "a" }), { code: "job_limit_reached" });
    await (await s.add({ group: "b" })).result();
  },
  async 'holds.pause("key"'(s) {
    await s.serve();
    await s.client.limits.set({ name: "groups", key, count: 100 });
    await s.client.holds.pause("key", "groups=a");
    const held = await s.add({ group: "a" });
    await (await s.add({ group: "b" })).result();
    assert.deepEqual(s.started, [{ group: "b" }]);
    await s.client.holds.resume("key", "groups=a");
    await held.result();
  },
} satisfies Record<string, Case>;
