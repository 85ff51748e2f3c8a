import assert from "node:assert/strict";
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { within } from "../../../../../test/until.ts";
import { aProject } from "../../../test/a-project.ts";
import { startCli, type CliProcess } from "../../../test/cli.ts";
import { aDatabaseConnection, databaseUrl } from "../../../test/database.ts";
import { suiteCleanup } from "../../../test/suite.ts";

const WAIT_MS_MAX = 120_000;
const BROKEN = "\nexport const word = ;";
const TASKS = `
  import { existsSync } from "node:fs";
  import { setTimeout as sleep } from "node:timers/promises";
  import { durable, task, workflow } from "@baton/sdk";
  import { word } from "./word.js";

  async function hold(what) {
    console.log("holding a " + what);
    while (!existsSync("released")) await sleep(20);
    return word;
  }
  export const say = task({ name: "say", run: (given) => given ?? word });
  export const pid = task({ name: "pid", run: () => process.pid });
  export const long = task({ name: "long", run: async (_, ctx) => [await hold("job"), ctx.job.attempt] });
  export const graph = workflow({ name: "graph", steps: (flow) => flow.task("say", say, word).output });
  export const steps = durable({
    name: "steps",
    run: async (_, ctx) => [await ctx.step("first", () => hold("step")), await ctx.step("second", () => word)],
  });`;

const exporting = (word: string) => `export const word = "${word}";`;

// The tests of a project share one process, and each continues from the one before.
for (const [type, extension] of [
  ["module", "js"],
  ["commonjs", "ts"],
] as const)
  describe(`baton dev --watch, with .${extension} files of type ${type}`, () => {
    const cleanup = suiteCleanup();
    let cwd: string;
    let dev: CliProcess;
    let client: Client;
    let revision = 0;
    const fileOf = (name: string) => path.join(cwd, `${name}.${extension}`);
    const write = (name: string, text: string) => writeFileSync(fileOf(name), text);
    const line = (pattern: string) => within(WAIT_MS_MAX, pattern, dev.line(new RegExp(pattern)));
    const loaded = () => line(`Loaded revision ${(revision += 1)} `);
    const refused = () => line(`Cannot load the code. Revision ${revision} .* is still running`);
    const jobResult = async (name = "say") => (await client.enqueue(name, null)).result();
    const graphResult = async () => (await client.runs.start("graph", null)).result();

    before(async () => {
      cwd = aProject(cleanup, {
        "package.json": JSON.stringify({ type }),
        "tsconfig.json": '{ "compilerOptions": { "paths": { "@/*": ["./*"] } } }',
      });
      write("tasks", TASKS);
      write("word", BROKEN);
      const env = { DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)) };
      const flags = ["--watch", `--tasks=tasks.${extension}`, "--http-port=0", "--grpc-port=0"];
      dev = startCli(cleanup, ["dev", ...flags], { cwd, env });
    });

    it("survives a syntax error at the start, and is ready once it is fixed", async () => {
      await line(`syntax error.*word.${extension}:2`);
      await line("No worker is running");
      const { httpPort } = JSON.parse(await line('"httpPort".*"msg":"listening"'));
      const readiness = async () => (await fetch(`http://127.0.0.1:${httpPort}/ready`)).status;
      assert.equal(await readiness(), 503);

      write("word", exporting("one"));

      await loaded();
      client = createClient({ address: (await line("^ +gRPC ")).split(" ").at(-1) });
      cleanup.after(() => client.close());
      assert.equal(await readiness(), 200);
      assert.deepEqual([await graphResult(), await jobResult()], ["one", "one"]);
    });

    it("finishes running work on the old code after an atomic save", async () => {
      const job = await client.enqueue("long", null);
      const run = await client.runs.start("steps", null);
      await Promise.all([line("holding a job"), line("holding a step")]);

      write("saved", exporting("two"));
      renameSync(fileOf("saved"), fileOf("word"));

      await loaded();
      assert.deepEqual([await graphResult(), await jobResult()], ["two", "two"]);
      writeFileSync(path.join(cwd, "released"), "");
      assert.deepEqual(await job.result(), ["one", 1]);
      assert.deepEqual(await run.result(), ["one", "two"]);
    });

    it("keeps the old code while a file is deleted, and returns to an earlier definition", async () => {
      rmSync(fileOf("word"));
      await refused();
      assert.equal(await jobResult(), "two");

      write("word", exporting("one"));

      await loaded();
      assert.equal(await graphResult(), "one");
    });

    it("waits for an import that does not exist yet", async () => {
      mkdirSync(path.join(cwd, "later"));
      write("word", `export { word } from "${extension === "ts" ? "@" : "."}/later/word.js";`);
      await refused();

      write("later/word", exporting("three"));

      await loaded();
      assert.equal(await jobResult(), "three");
    });

    // The rest does not depend on how modules are loaded.
    if (extension === "ts") return;

    it("takes the last of several edits during a load that hangs", async () => {
      const hang = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120_000);";
      write("word", `${exporting("never")} console.log("hanging"); ${hang}`);
      await line("^hanging");

      for (const text of [BROKEN, "", exporting("four")]) write("word", text);

      await loaded();
      assert.equal(await jobResult(), "four");
    });

    it("restarts a worker that was killed", async () => {
      process.kill(Number(await jobResult("pid")), "SIGKILL");

      await loaded();
      assert.equal(await jobResult(), "four");
    });

    it("leaves no process behind", async () => {
      dev.child.kill("SIGINT");

      // All workers share its pipes, and `ended` waits until those close.
      const { exitCode, stderr } = await within(WAIT_MS_MAX, "the end", dev.ended);

      assert.equal(exitCode, 0);
      assert.match(stderr, /Loaded revision 1 .* is ready after/s);
    });
  });
