/** The two state machines of `durable` against each other. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { it } from "node:test";
import { fileURLToPath } from "node:url";

import { TRANSITIONS } from "../../packages/sdk/src/functions/core/step.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { casesOf } from "./generated-core-cases.ts";

const RUNS = sized({ usual: 150, full: 3_000 });
const MACHINE = new URL("../../python/tests/functions/core_machine.py", import.meta.url);

it("both cores give the same commands for generated events", { skip: lacksPython() }, () => {
  const cases = Array.from({ length: RUNS }, (_, run) => [...casesOf(`${SEED}/${run}`)]).flat();
  const input = JSON.stringify(cases);

  const output = execFileSync(pythonEnvironment(), [fileURLToPath(MACHINE)], {
    input,
    maxBuffer: Infinity,
  });

  const python: { transitions: unknown; scripts: unknown[][] } = JSON.parse(String(output));
  assert.deepEqual(python.transitions, TRANSITIONS);
  for (const [index, one] of cases.entries()) {
    const played = python.scripts[index] ?? assert.fail();
    const script = one.script.slice(0, played.length);
    const difference = `Python ends with ${JSON.stringify(played.at(-1))} in ${JSON.stringify({ ...one, script })}`;
    assert.deepEqual(played.at(-1), script.at(-1), difference);
  }
  for (const command of [
    "pause",
    "abort",
    "compensate",
    "end returned",
    "end stopped",
    "commit (reused)",
  ])
    assert.ok(input.includes(`"${command}`), `No case has ${command}.`);
});
