import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { freePorts } from "./free-ports.ts";

describe("freePorts", () => {
  it("gives no port twice, also while nothing listens on it", async () => {
    const ports: number[] = [];

    for (let call = 0; call < 100; call += 1) ports.push(...(await freePorts(4)));

    assert.equal(new Set(ports).size, 400);
  });
});
