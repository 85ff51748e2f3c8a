import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { REFUSALS_MAX } from "../../../base/limits.ts";
import { refusalList, refusalNote } from "./refusal.ts";

describe("refusals", () => {
  it("are counted by name and reason, and shown to their namespace", async (t) => {
    const db = await aDatabase(t);
    await refusalNote(db, undefined, { name: "server-4", code: "clock_wrong", message: "old" });
    await refusalNote(db, undefined, { name: "server-4", code: "clock_wrong", message: "new" });
    await refusalNote(db, 1, { name: "worker-1", code: "worker_id_in_use", message: "taken" });

    const shown = async (namespaceId: number) =>
      (await refusalList(db, namespaceId)).map(({ kind, name, message, count }) => {
        return { kind, name, message, count };
      });

    const server = { kind: "server", name: "server-4" } as const;
    const worker = { kind: "worker", name: "worker-1" } as const;
    assert.deepEqual(await shown(1), [
      { ...worker, message: "taken", count: 1 },
      { ...server, message: "new", count: 2 },
    ]);
    assert.deepEqual(await shown(2), [{ ...server, message: "new", count: 2 }]);
  });

  it("of many workers do not hide those of servers and of other namespaces", async (t) => {
    const db = await aDatabase(t);
    await refusalNote(db, undefined, { name: "server-4", code: "clock_wrong", message: "" });
    await refusalNote(db, 2, { name: "other", code: "unknown", message: "" });

    for (let number = 0; number < REFUSALS_MAX; number += 1) {
      await refusalNote(db, 1, { name: `worker-${number}`, code: "unknown", message: "" });
    }

    assert.equal((await refusalList(db, 1)).at(-1)?.name, "server-4");
    assert.equal((await refusalList(db, 2)).length, 2);
  });

  it("keep only the start of a long reason", async (t) => {
    const db = await aDatabase(t);

    await refusalNote(db, 1, { name: "w", code: "unknown", message: "x".repeat(100_000) });

    assert.equal((await refusalList(db, 1))[0]?.message.length, 1_000);
  });

  it("are bounded: the oldest ones make room", async (t) => {
    const db = await aDatabase(t);
    for (let number = 0; number < REFUSALS_MAX + 2; number += 1) {
      await refusalNote(db, 1, { name: `worker-${number}`, code: "unknown", message: "" });
    }

    const names = (await refusalList(db, 1)).map(({ name }) => name);
    assert.equal(names.length, REFUSALS_MAX);
    assert.equal(names.includes("worker-1"), false);
  });
});
