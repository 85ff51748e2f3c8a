/** Python programs do on today's code what they did on each release. See "Behaviour of releases" in test/README.md. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";

import { anEmptyDatabaseConnection, databaseUrl } from "../../../packages/server/test/database.ts";
import { missingHistory, type ReleaseCommit } from "../../../scripts/revisions.ts";
import { lacksPython, pythonEnvironment } from "../../python-environment.ts";
import { aStage } from "../../stage.ts";
import { Release, TODAY } from "../release.ts";

type Observed = Readonly<Record<string, { readonly id: string; readonly seen: string }>>;

/** For each wrong result of a release, the programs that had it, and the right result. */
type Corrections = readonly (readonly [programs: RegExp, right: RegExp])[];

interface PythonRelease {
  readonly commit: ReleaseCommit;
  /** As BATON_PYTHON_RESULTS names it. */
  readonly version: string;
  readonly corrections: Corrections;
  /** The programs about which the releases disagree, and which need that setting. */
  readonly bySetting: RegExp;
}

function assertSame(observed: Observed, original: Observed, corrections: Corrections = []): void {
  const breaks = Object.entries(original).flatMap(([name, { seen: before }]) => {
    const { seen = "" } = observed[name] ?? {};
    const [, right] = corrections.find(([programs]) => programs.test(name)) ?? [];
    return (right?.test(seen) ?? seen === before) ? [] : [`${name}: ${before}, now ${seen}`];
  });
  assert.deepEqual(breaks, []);
}

function without(observed: Observed, ...patterns: readonly RegExp[]): Observed {
  return Object.fromEntries(
    Object.entries(observed).filter(([name]) => !patterns.some((one) => one.test(name))),
  );
}

/** Declares the tests of one release. */
export async function comparePython({
  commit,
  version,
  corrections,
  bySetting,
}: PythonRelease): Promise<void> {
  const skip = lacksPython() || (await missingHistory(TODAY, commit));

  it(`Python programs of ${commit}`, { skip }, async (t) => {
    const [stage, python] = [aStage(t), pythonEnvironment()];
    const release = await Release.build(stage, commit);
    const database = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL: database, BATON_METRICS_PORT: "off" });
    /** @param tree has the SDK */
    const start = (tree: string, args: readonly string[], results = "") =>
      promisify(execFile)(python, [path.join(import.meta.dirname, "python_programs.py"), ...args], {
        env: {
          PYTHONPATH: path.join(tree, "python/src"),
          BATON_ADDRESS: server.address,
          BATON_URL: server.origin,
          // The SDK of 0.4 refuses its own number.
          BATON_PYTHON_RESULTS: tree === TODAY ? results : "",
        },
      });
    const run = async (tree: string, keys: string, results = ""): Promise<Observed> =>
      JSON.parse((await start(tree, [keys, "work", "send"], results)).stdout);
    const runMixed = async (client: string, worker: string): Promise<Observed> => {
      const working = start(worker, ["", "work"], version);
      try {
        await Promise.race([working, once(working.child.stdout ?? assert.fail(), "data")]);
        return JSON.parse((await start(client, [client, "send"], version)).stdout);
      } finally {
        working.child.stdin?.end();
        await working;
      }
    };
    const old = release.directory;
    const original = await run(old, "first");
    const right = without(original, ...corrections.map(([programs]) => programs));

    await server.replace(TODAY);

    await t.test("find their work when today's SDK repeats their calls", async () => {
      const repeated = await run(TODAY, "first");

      // Those that have arrived as another class are other calls.
      const names = Object.keys(version === "0.2" ? right : original);
      assert.deepEqual(
        names.filter((name) => repeated[name]?.id !== original[name]?.id),
        [],
      );
      assertSame(repeated, right);
    });
    await t.test("do the same with their SDK on today's server", async () => {
      assertSame(await run(old, "old"), original);
    });
    await t.test("do the same on today's SDK", async () => {
      assertSame(await run(TODAY, "default"), without(original, bySetting), corrections);
      assertSame(await run(TODAY, "setting", version), original, corrections);
    });
    await t.test("do the same with only their clients or their workers upgraded", async () => {
      assertSame(await runMixed(TODAY, old), right);
      assertSame(await runMixed(old, TODAY), right);
    });
  });
}
