import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { aDatabase } from "../../../../test/database.ts";
import { aWorkerDoor } from "../../../../test/engine/a-worker-door.ts";
import type { Database } from "../../../db/db.ts";
import { HelloQueue, type QueuedHello } from "./hello-queue.ts";

function aQueue() {
  const running: { readonly names: string; readonly finish: () => void }[] = [];
  const queue = new HelloQueue<QueuedHello, string>(async (cohort) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    running.push({ names: cohort.map(({ instance }) => instance).join(), finish: resolve });
    await promise;
    return ({ instance }) => (instance === "bad" ? assert.fail("refused") : instance);
  });
  const add = (cohort: string, instance: string, isHolding = false) =>
    queue.add({ cohort, instance, isHolding });
  const finish = async (index: number): Promise<void> => {
    running[index]?.finish();
    await nextTurn();
  };
  return { add, finish, started: () => running.map(({ names }) => names) };
}

describe("hellos that arrive together", () => {
  it("are registered together if their code is the same, with one hello of each worker", async () => {
    const { add, finish, started } = aQueue();
    for (const instance of ["a", "b", "c", "b"]) void add("code", instance);

    await finish(0);
    await finish(1);

    assert.deepEqual(started(), ["a", "b,c", "b"]);
  });

  it("are registered three cohorts at a time, the newest first", async () => {
    const { add, finish, started } = aQueue();
    for (const name of ["a", "b", "c", "d", "e"]) void add(name, name);

    await finish(0);

    assert.deepEqual(started(), ["a", "b", "c", "e"]);
  });

  it("do not keep a worker that holds jobs waiting behind new workers", () => {
    const { add, started } = aQueue();
    for (const name of ["a", "b", "c", "d"]) void add(name, name);

    void add("e", "holder", true);

    assert.deepEqual(started(), ["a", "b", "c", "holder"]);
  });

  it("are each answered for themselves", async () => {
    const { add, finish } = aQueue();
    const answers = Promise.allSettled(["a", "bad", "c"].map((instance) => add("code", instance)));

    await finish(0);
    await finish(1);

    assert.deepEqual(
      (await answers).map(({ status }) => status),
      ["fulfilled", "rejected", "fulfilled"],
    );
  });

  it("cost a herd of 300 workers no more statements than one of 30", async (t) => {
    const database = await aDatabase(t);
    let count = 0;
    const counted: Database = {
      ...database,
      query: (statement, name) => {
        count += 1;
        return database.query(statement, name);
      },
    };
    const { stream } = await aWorkerDoor(counted, t, { name: "herd" });
    const statementsOf = async (size: number): Promise<number> => {
      count = 0;
      await Promise.all(Array.from({ length: size }, () => stream().connection));
      return count;
    };
    await statementsOf(1);

    const [few, many] = [await statementsOf(30), await statementsOf(300)];

    // The jobs of a cohort are read by one or two statements, depending on when the first read ends.
    assert.ok(many <= few + 2, `${few} statements for 30 workers, and ${many} for 300`);
  });
});
