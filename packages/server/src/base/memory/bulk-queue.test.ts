import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { setImmediate as nextIteration } from "node:timers/promises";

import { BulkQueue, type Bulk } from "./bulk-queue.ts";

function aBulk(fields: Partial<Bulk> = {}): Bulk {
  return { caller: "flood", code: "unavailable", itemCount: 10_000, bytes: 400_000, ...fields };
}

/** Takes all room for running bulks. */
function occupy(queue: BulkQueue): Promise<readonly Disposable[]> {
  const full = aBulk({ bytes: 10_000_000 });
  return Promise.all([queue.enter(full), queue.enter(full)]);
}

describe("the queue of bulks", () => {
  it("lets the event loop run between two bulks", async () => {
    const queue = new BulkQueue();
    const iterationsWithBulk: number[] = [];
    let iteration = 0;
    const run = async (): Promise<void> => {
      using _ = await queue.enter(aBulk());
      iterationsWithBulk.push(iteration);
    };

    const all = Promise.all([run(), run(), run()]);
    // A connection that another test of this process accepted delays a bulk, so the number of iterations is not fixed.
    for (; iterationsWithBulk.length < 3; iteration += 1) await nextIteration();
    await all;

    assert.equal(new Set(iterationsWithBulk).size, 3);
  });

  it("accepts all queued connections before the next bulk", async (t) => {
    let acceptedCount = 0;
    const server = createServer((socket) => {
      acceptedCount += 1;
      socket.end();
    });
    t.after(() => server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    for (let count = 0; count < 20; count += 1) connect(port, "127.0.0.1").resume();
    await once(server, "connection");

    using _ = await new BulkQueue().enter(aBulk());

    assert.equal(acceptedCount, 20);
  });

  it("refuses a caller beyond its share, and serves another caller before most of that share", async () => {
    const queue = new BulkQueue();
    const order: string[] = [];
    const run = async (caller: string): Promise<void> => {
      using _ = await queue.enter(aBulk({ caller }));
      order.push(caller);
    };

    const flood = Array.from({ length: 30 }, () => run("flood"));
    const outcomes = await Promise.allSettled([...flood, run("other")]);

    assert.equal(outcomes.filter(({ status }) => status === "rejected").length, 11);
    assert.deepEqual(order.slice(0, 3), ["flood", "other", "flood"]);
  });

  it("works on only one very large bulk at a time", async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const queue = new BulkQueue();
    const huge = aBulk({ bytes: 60_000_000 });
    await queue.enter(huge);
    const second = queue.enter(huge);

    await nextIteration();
    t.mock.timers.runAll();

    await assert.rejects(second, { code: "unavailable" });
  });

  it("serves other callers, one bulk at a time, while the bulks of one caller are stuck", async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const queue = new BulkQueue();
    await occupy(queue);
    const started: string[] = [];
    const enter = (caller: string): Promise<Disposable> =>
      queue.enter(aBulk({ caller })).finally(() => started.push(caller));
    void enter("flood");
    const [first, second] = [enter("first"), enter("second")];

    t.mock.timers.tick(1_000);
    const turn = await first;
    await nextIteration();
    const beside = [...started];
    turn[Symbol.dispose]();
    await second;

    assert.deepEqual(beside, ["first"]);
    assert.deepEqual(started, ["first", "second"]);
  });

  it("drops a waiting bulk whose client has left", async () => {
    const queue = new BulkQueue();
    await occupy(queue);
    const client = new AbortController();
    const waiting = queue.enter(aBulk({ signal: client.signal }));

    client.abort();

    await assert.rejects(waiting, { code: "unavailable" });
  });

  it("refuses a bulk that has waited too long, and serves later ones", async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const queue = new BulkQueue();
    const turns = await occupy(queue);
    const waiting = queue.enter(aBulk({ code: "resource_exhausted" }));

    t.mock.timers.runAll();

    await assert.rejects(waiting, { code: "resource_exhausted" });
    for (const turn of turns) turn[Symbol.dispose]();
    await occupy(queue);
  });
});
