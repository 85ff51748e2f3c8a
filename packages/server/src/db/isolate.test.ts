import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { AppError } from "../base/errors.ts";
import { isolate } from "./isolate.ts";

const failing = (code: string) => Object.assign(new Error("connection timeout"), { code });

describe("isolate", () => {
  it("processes each good item once and in order, and sets exactly the bad ones aside", async () => {
    const items = [0, 1, 2, 3, 4, 5, 6, 7, 8];
    for (let bad = 0; bad < 2 ** items.length; bad += 1) {
      const isBad = (item: number) => ((bad >> item) & 1) === 1;

      const results = await isolate(
        items,
        async (some) =>
          some.some(isBad) ? Promise.reject(failing("22P05")) : some.map((item) => `done ${item}`),
        (item) => [`aside ${item}`],
      );

      assert.deepEqual(
        results.flat(),
        items.map((item) => `${isBad(item) ? "aside" : "done"} ${item}`),
      );
    }
  });

  it("finds one item among 1,024 in 21 calls", async () => {
    let callCount = 0;
    const work = async (some: readonly number[]) => {
      callCount += 1;
      assert.ok(!some.includes(700));
    };

    await isolate([...Array(1_024).keys()], work, () => undefined);

    assert.equal(callCount, 21);
  });

  it("blames no item for an outage", async () => {
    const outages = [
      ...["08006", "57P01", "40P01", "53100", "55P03", "ECONNRESET"].map(failing),
      // A new connection fails while older ones work, as after a change of the password.
      ...["28P01", "28000", "3D000", "EMFILE", "EADDRNOTAVAIL"].map(failing),
      new AppError("unavailable", "x"),
    ];
    for (const outage of outages) {
      await assert.rejects(
        isolate(
          [1, 2],
          () => Promise.reject(outage),
          () => assert.fail("set aside"),
        ),
        outage,
      );
    }
  });

  it("takes no error for an outage because of its text", async () => {
    const error = new AppError("run_limit_reached", 'The key "connection timeout" is full.');

    assert.deepEqual(
      await isolate(
        [1],
        () => Promise.reject(error),
        () => "aside",
      ),
      ["aside"],
    );
  });
});
