/** `baton import crontab` as a shell would run it. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { before, describe, it, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, createWorker, type Client } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";

import { aDirectory } from "../../../test/a-directory.ts";
import { aServer, runCli } from "../../../test/cli.ts";
import { suiteCleanup } from "../../../test/suite.ts";

describe("baton import crontab", () => {
  const cleanup = suiteCleanup();
  let address = "";
  let client: Client;
  before(async () => {
    ({ address } = await aServer(cleanup));
    client = createClient({ address });
    cleanup.after(() => client.close());
  });
  /** Imports from a folder of its own, as a fresh CI runner does. */
  const aRunner = (t: TestContext, prefix: string, file = "crontab") => {
    const cwd = aDirectory(t, {});
    return async (text: string, ...flags: readonly string[]) => {
      await writeFile(path.join(cwd, file), text);
      const options = ["--address", address, "--prefix", prefix, ...flags];
      return runCli(t, ["import", "crontab", file, ...options], { cwd });
    };
  };
  const countOf = async (namePrefix: string) =>
    (await Array.fromAsync(client.schedules.list({ namePrefix }))).length;

  describe("with a background command", () => {
    const SHELLS = ["/bin/sh"];
    before(async () => {
      const tasks = builtInTasks({ shell: { allowedCommands: SHELLS } });
      const worker = createWorker({ address, tasks: tasks.filter(({ name }) => name === "shell") });
      cleanup.after(() => worker.stop());
      await worker.start();
    });
    const aJob = async (t: TestContext, prefix: string, shell: string, command: string) => {
      await aRunner(t, prefix)(`SHELL=${shell}\n0 3 29 2 * echo; ${command}`);
      return client.schedules.run(`${prefix}echo`);
    };
    const untilExists = async (t: TestContext, file: string) => {
      while (!existsSync(file)) await sleep(20, undefined, { signal: t.signal });
    };

    const lines = ["sh pay & # nightly", "(sh pay &)", "sh start"];
    for (const [index, line] of lines.entries())
      it(`lets it finish after the job of ${line}`, { timeout: 60_000 }, async (t) => {
        const folder = aDirectory(t, {
          pay: "until [ -e go ]; do sleep 0.05; done; echo paying; touch paid",
          start: "sh pay &",
        });
        const job = await aJob(t, `finish${index}`, "/bin/sh", `cd ${folder}; ${line}`);
        await job.result();

        await writeFile(path.join(folder, "go"), "");

        await untilExists(t, path.join(folder, "paid"));
      });

    it("updates a stored schedule whose background commands are killed", async (t) => {
      const [line, importText] = ["0 3 29 2 * pay &", aRunner(t, "stored")];
      const [entry] = JSON.parse((await importText(line, "--dry-run")).stdout).schedules;
      const wanted = structuredClone(entry.job.input);
      delete entry.job.input.keepsBackground;
      const input = JSON.stringify({ schedules: [entry] });
      const apply = ["schedules", "apply", "-", "--source", "crontab", "--address", address];
      assert.equal((await runCli(t, apply, { input })).exitCode, 0);

      const { exitCode } = await importText(line);

      assert.deepEqual([exitCode, await countOf("stored")], [0, 1]);
      assert.deepEqual((await client.schedules.get("storedpay")).job.input, wanted);
    });
  });

  describe("from another place", () => {
    const LINE = "0 3 29 2 * pay";
    const edits = [
      ["time", "0 4 29 2 * pay", "renamed", "UTC"],
      ["zone", LINE, "renamed", "Asia/Tokyo"],
      ["command", `${LINE} --all`, "crontab", "UTC"],
    ] as const;
    for (const [what, line, file, zone] of edits) {
      it(`refuses to double a line that has another ${what}`, async (t) => {
        await aRunner(t, what)(LINE, "--time-zone", "UTC");

        const ended = await aRunner(t, what, file)(line, "--prune", "--time-zone", zone);

        assert.deepEqual([ended.exitCode, await countOf(what)], [2, 1]);
        assert.match(ended.stderr, new RegExp(`leave ${what}pay running.*--no-prune`));
      });
    }

    it("refuses to double a line that both places have imported", async (t) => {
      const second = aRunner(t, "both");
      await aRunner(t, "both")(LINE);
      const unchanged = await second(LINE, "--prune");

      const edited = await second("0 4 29 2 * pay", "--prune");

      assert.deepEqual([unchanged.exitCode, edited.exitCode, await countOf("both")], [0, 2, 1]);
    });

    it("warns of a removed line that it cannot prune", async (t) => {
      await aRunner(t, "removed")(LINE);

      const { stderr } = await aRunner(t, "removed")("# none", "--prune");

      assert.match(stderr, /still run.*removedpay/);
    });

    it("lets two machines share a command, and asks only once", async (t) => {
      const second = aRunner(t, "shared");
      await aRunner(t, "shared")(LINE);

      const asked = await second("0 4 29 2 * pay", "--no-prune");
      const again = await second("0 5 29 2 * pay", "--prune");

      assert.deepEqual([asked.exitCode, again.exitCode, await countOf("shared")], [0, 0, 2]);
    });
  });
});
