/** Worker processes are killed while runs of generated functions stand at each of their awaits. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import { aDirectory } from "../a-directory.ts";
import { runCli, startCli } from "../cli.ts";
import { SEED, sized } from "../seed.ts";
import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";
import { expected, programReport, programs } from "./generated-functions.ts";

const MODULE = path.join(import.meta.dirname, "dying-program.ts");

describe("generated functions in real processes", () => {
  const baton = new TestedBaton();

  it("end as plain JavaScript does after a kill at any await, and run no recorded step again", async (t) => {
    const file = path.join(aDirectory(t), "events");
    const events = () =>
      readFileSync(file, "utf8")
        .split("\n")
        .map((line) => line.split(" "));
    const address = ["--address", baton.server.address];
    const worker = (env: Record<string, string>) => {
      writeFileSync(file, "");
      const options = [
        "--no-built-in",
        "--slots",
        "2000",
        "--lease-ms",
        "5000",
        "--metrics-port",
        "off",
      ];
      return startCli(t, ["worker", "--tasks", MODULE, ...address, ...options], {
        env: { EVENTS: file, ...env },
      });
    };
    assert.equal((await runCli(t, ["workflows", "apply", MODULE, ...address])).exitCode, 0);
    const runs = [];
    for (const program of await fc.sample(programs, {
      seed: SEED,
      numRuns: sized({ usual: 12, full: 25 }),
    })) {
      const wanted = await expected(program);
      for (let point = 1; point <= wanted.pointCount; point += 1) {
        const { id } = await baton.client.runs.start("generated", { program, point });
        for (const signal of wanted.signals) await baton.client.runs.signal(id, signal);
        runs.push({ id, program, point, wanted });
      }
    }
    const ids = runs.map(({ id }) => id);

    const doomed = worker({ HANGS: "yes" });
    // A replay passes the effects of recorded steps, so the last points may never come.
    await until(async () => {
      const hung = new Set(events().flatMap(([id, event]) => (event === "hangs" ? id : [])));
      const { rows } = await baton.pool.query<{ id: string }>(
        "select id from baton.run where id = any($1)",
        [ids],
      );
      return rows.every(({ id }) => hung.has(id));
    });
    doomed.child.kill("SIGKILL");
    await doomed.ended;
    const before = events();
    const check = await runCli(t, ["workflows", "check", MODULE, ...address]);
    const { rows: recorded } = await baton.pool.query<{ key: string }>(
      `select run_id || ' ' || (head::json ->> 'name') as key from baton.function_record where head::json ->> 'state' in ('succeeded', 'failed')`,
    );
    worker({});
    const ends = await Promise.all(ids.map((id) => baton.client.runs.wait(id)));

    const after = events();
    for (const [index, { id, program, point, wanted }] of runs.entries()) {
      const { state, output, error } = ends[index] ?? {};
      const effects = new Set(
        [...before, ...after].flatMap(([run, event, name = ""]) =>
          run === id && event === "effect" ? name : [],
        ),
      );
      assert.deepEqual(
        {
          end: state === "succeeded" ? { output } : { error: error?.message },
          effects: [...effects].toSorted(),
        },
        { end: wanted.end, effects: wanted.effects },
        programReport(program, `The worker was killed at await ${point}, with seed ${SEED}.`),
      );
    }
    const repeated = new Set(after.map(([id, , name]) => `${id} ${name}`)).intersection(
      new Set(recorded.map(({ key }) => key)),
    );
    assert.deepEqual([[...repeated], await baton.doubledSteps(ids)], [[], []]);
    assert.ok(before.filter(([, event]) => event === "hangs").length > 100);
    assert.match(check.stdout, /The code fits [1-9]\d* unfinished runs/);
  });

  // Node's test runner takes every unhandled rejection of its own process for a failure.
  it("fail with the error of a step in a branch that nothing awaits", async (t) => {
    const options = ["--no-built-in", "--metrics-port", "off", "--address", baton.server.address];
    await startCli(t, ["worker", "--tasks", MODULE, ...options]).line(/connected/);
    await until(async () =>
      (await Array.fromAsync(baton.client.workflows.list())).some(
        ({ name }) => name === "careless",
      ),
    );

    const runs = await baton.client.runs.startMany("careless", [false, true]);

    const ends = await Promise.all(runs.map(({ id }) => baton.client.runs.wait(id)));
    assert.deepEqual(
      ends.map(({ state, output, error }) => [state, error?.message ?? output]),
      [
        ["failed", "Step charge failed: declined"],
        ["succeeded", "paid"],
      ],
    );
  });
});
