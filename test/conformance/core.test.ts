/** The state machine of `durable` against the cases that all SDKs share. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";

import { parse } from "yaml";

import { Machine, type Case } from "./core-machine.ts";

describe("the core of durable functions", () => {
  const cases: Case[] = parse(readFileSync(new URL("core-cases.yaml", import.meta.url), "utf8"));
  for (const one of cases)
    it(one.name, () => {
      const machine = new Machine(one);
      for (const entry of one.script)
        if (entry.expect === undefined) machine.apply(entry);
        else assert.deepEqual([...machine.commands()], entry.expect);
    });
});

it("a step refuses an event that its table lacks", () => {
  const machine = new Machine({ name: "", script: [] });
  machine.apply({ create: "a" });

  assert.throws(
    () => machine.replay.open.get("a")?.move("deliver"),
    /is ready, and cannot deliver/,
  );
});
