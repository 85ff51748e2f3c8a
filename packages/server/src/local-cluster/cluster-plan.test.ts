import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { nextPlan, onFreePorts, usualPlan } from "./cluster-plan.ts";

describe("a cluster that is started again", () => {
  const usual = usualPlan({ serverCount: 1, workerCount: 1, databaseCount: 0 });

  it("leaves the usual ports with --free-ports", async () => {
    const plan = await nextPlan(structuredClone(usual), usual, { freePorts: true });

    assert.notEqual(plan.servers[0]?.httpPort, 8_080);
  });

  it("keeps its free ports, with and without the option", async () => {
    const before = await onFreePorts(usual);

    assert.equal(await nextPlan(before, usual, { freePorts: true }), before);
    assert.equal(await nextPlan(before, usual, {}), before);
  });
});
