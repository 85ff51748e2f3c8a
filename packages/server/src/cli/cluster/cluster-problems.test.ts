import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { clusterProblems } from "./cluster-problems.ts";

describe("a cluster without a leader", () => {
  const drained = { name: "a", version: "1", term: undefined, isDraining: true, clockAheadMs: 0 };

  it("is told to undrain a server when all are drained", () => {
    assert.match(clusterProblems([drained]).join(), /^All servers are drained.*undrain a$/);
  });

  it("is told to wait when a server can take over", () => {
    const problems = clusterProblems([drained, { ...drained, name: "b", isDraining: false }]);

    assert.deepEqual(problems, ["The cluster has no leader. One is elected within seconds."]);
  });
});
