import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { WhenFull } from "../../../engine/limits/domain/when-full.ts";
import { admitRuns } from "./admit-runs.ts";

describe("new runs with a limit", () => {
  const admit = (live: readonly string[], ...news: readonly WhenFull[]) => {
    const runs = news.map((whenFull, index) => ({
      id: `new${index}`,
      key: "k",
      count: 2,
      whenFull,
    }));
    const { waitingIds, cancelledIds, refused } = admitRuns(runs, new Map([["k", live]]));
    return { waiting: [...waitingIds], cancelled: [...cancelledIds], refused };
  };

  it("start while there is room, and then wait", () => {
    const { waiting } = admit(["old"], "wait", "wait", "wait");

    assert.deepEqual(waiting, ["new1", "new2"]);
  });

  it("end when they are dropped", () => {
    const { waiting, cancelled } = admit(["old"], "drop", "drop");

    assert.deepEqual([waiting, cancelled], [["new1"], ["new1"]]);
  });

  it("replace all others with their key, each told once", () => {
    const { waiting, cancelled } = admit(["old", "older"], "replace", "replace");

    assert.deepEqual(
      [waiting, cancelled],
      [
        ["new0", "new1"],
        ["old", "older", "new0"],
      ],
    );
  });

  it("are refused with those that are there already", () => {
    const { refused } = admit(["old"], "refuse", "refuse");

    assert.deepEqual(refused, { key: "k", count: 2, otherIds: ["old", "new0"] });
  });

  it("with other keys do not count", () => {
    const runs = ["a", "b"].map((key) => ({ id: key, key, count: 1, whenFull: "wait" as const }));

    assert.deepEqual(admitRuns(runs, new Map()).waitingIds, new Set());
  });
});
