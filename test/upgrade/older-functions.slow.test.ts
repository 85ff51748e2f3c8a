/** Runs that the SDKs of 0.5 have begun with `workflow({ run })` and `@workflow`, on today's server and under today's `durable`. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";

import type { Run } from "@baton/sdk";

import { commandOf, missingHistory } from "../../scripts/revisions.ts";
import { aSite } from "../a-site.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { releaseTree } from "./release-tree.ts";
import { programIn, TODAY, WAIT, WAIT_MS } from "./release.ts";

const commit = "1a088bc9";
const lacksRelease = await missingHistory(TODAY, commit);
const NEEDS_OLD_WORKER = /A worker with the SDK of 0\.5 and the old code can finish it/;

/** The command of each SDK, with the words that run the functions of a tree and those that check them. */
const COMMANDS = {
  TypeScript(tree: string) {
    const [command, file] = [commandOf(tree), programIn(tree, "older-functions-program.ts")];
    const start = ["--conditions=source", command];
    const work = [...start, "worker", `--tasks=${file}`, "--no-built-in", "--metrics-port=off"];
    return { program: process.execPath, work, check: [...start, "workflows", "check", file] };
  },
  Python(tree: string) {
    const [start, file] = [["-B", "-m", "batonq"], programIn(tree, "older_functions.py")];
    const [work, check] = [
      [...start, "worker", file],
      [...start, "workflows", "check", file],
    ];
    return { program: pythonEnvironment(), work, check };
  },
};

for (const [language, commandsOf] of Object.entries(COMMANDS)) {
  const skip = lacksRelease || (language === "Python" && lacksPython());

  it(`runs of the older form in ${language}`, { skip }, async (t) => {
    const stage = aStage(t);
    const [old, { client, server }] = await Promise.all([releaseTree(commit), aSite(stage)]);
    const { runs } = client;
    const folder = mkdtempSync(path.join(tmpdir(), "baton-older-"));
    stage.after(() => rmSync(folder, { recursive: true, force: true }));
    const environmentOf = (tree: string) => ({
      ...{ PATH: process.env["PATH"], PYTHONPATH: path.join(tree, "python/src") },
      ...{ BATON_ADDRESS: server.origin, BATON_TEST_FOLDER: folder },
      FORM: tree === old ? "older" : "durable",
    });
    const optionsOf = (tree: string) => ({ cwd: programIn(tree, ""), env: environmentOf(tree) });
    const startWorker = (tree: string) => {
      const { program, work } = commandsOf(tree);
      const child = spawn(program, work, { ...optionsOf(tree), stdio: "ignore" });
      const exited = once(child, "exit");
      stage.after(() => (child.kill("SIGKILL"), exited));
      return () => (child.kill("SIGTERM"), exited);
    };
    const when = (id: string, what: string, isTrue: (run: Run) => boolean) =>
      until(what, WAIT_MS, async () => [await runs.get(id)].find(isTrue));
    const reaches = (id: string, step: string) =>
      when(id, step, ({ steps }) => steps.some(({ name }) => name === step));
    const paused = (id: string) => when(id, "a pause", ({ pause }) => Boolean(pause));
    /** Each as `round:step`, in order. @param what `did`, or `tried` for the attempts that an outage has failed */
    const effects = (id: string, what = "did") =>
      readFileSync(path.join(folder, "effects"), "utf8")
        .split("\n")
        .flatMap((line) => line.split(`${what} ${id}:1:`)[1] ?? []);
    const deliver = async (id: string) => {
      await runs.signal(id, { name: "go" });
      await reaches(id, "signal:delivered");
      await runs.signal(id, { name: "delivered" });
      return runs.wait(id, WAIT);
    };

    const stopOldWorker = startWorker(old);
    for (const name of ["order", "ticket"])
      await until(name, WAIT_MS, () => client.workflows.get(name).catch(() => undefined));
    const begin = async (story: string, step = "signal:go") =>
      (await reaches((await runs.start("order", { story })).id, step)).id;
    const [waiting, cancelled, retrying, retried, raced, racedAndCancelled, inDoubt] =
      await Promise.all([
        begin("waiting"),
        begin("cancelled"),
        begin("retrying", "päck"),
        begin("retried", "pack"),
        begin("raced"),
        begin("raced and cancelled"),
        begin("in doubt", "charge"),
      ]);
    const ticket = (await reaches((await runs.start("ticket", {})).id, "signal:go")).id;
    await runs.wait(retried, WAIT);
    await until("a failed charge", WAIT_MS, async () => effects(inDoubt, "tried")[1]);
    await stopOldWorker();
    writeFileSync(path.join(folder, "proceed"), "");

    await t.test("are listed by the check if durable cannot continue them", () => {
      const { program, check } = commandsOf(TODAY);

      const { status, stdout, stderr } = spawnSync(program, check, {
        ...optionsOf(TODAY),
        encoding: "utf8",
      });

      const all = [waiting, cancelled, retrying, raced, racedAndCancelled, inDoubt, ticket];
      const listed = all.filter((id) => (stdout + stderr).includes(id));
      assert.deepEqual(
        [status === 0, listed],
        [false, [raced, racedAndCancelled, inDoubt]],
        stdout + stderr,
      );
      assert.match((stdout + stderr).replaceAll(/\s+/g, " "), NEEDS_OLD_WORKER);
    });

    await Promise.all([runs.cancel(cancelled), runs.cancel(racedAndCancelled)]);
    startWorker(TODAY);

    await t.test("go on with their validated input, and repeat no step", async () => {
      const [order, printed] = await Promise.all([deliver(waiting), deliver(ticket)]);

      assert.deepEqual([order.output, printed.output], [500, true]);
      assert.deepEqual(effects(waiting), ["0:charge", "0:ship", "0:unlock"]);
    });

    await t.test("keep the long key of a step that needs another attempt", async () => {
      assert.equal((await deliver(retrying)).state, "succeeded");

      assert.deepEqual([...new Set(effects(retrying, "tried"))], ["0:päck"]);
      assert.deepEqual(effects(retrying), ["0:charge", "0:päck", "0:ship", "0:unlock"]);
    });

    await t.test(
      "are compensated after a cancel, and list the step of a plain finally",
      async () => {
        const { state, unresolved } = await runs.wait(cancelled, WAIT);

        assert.deepEqual(
          [state, effects(cancelled)],
          ["cancelled", ["0:charge", "0:charge.compensate"]],
        );
        assert.deepEqual(
          unresolved.map(({ step, reason }) => [step, reason]),
          [["unlock", "not_run"]],
        );
      },
    );

    await t.test(
      "can be retried, and charge again under a new key after their refund",
      async () => {
        await runs.retry(retried);

        assert.equal((await deliver(retried)).state, "succeeded");
        assert.deepEqual(effects(retried).slice(0, 3), [
          "0:charge",
          "0:charge.compensate",
          "1:charge",
        ]);
        assert.equal(effects(retried).length, 6);
      },
    );

    await t.test("pause without an effect if durable cannot continue them", async () => {
      await runs.signal(raced, { name: "go" });

      for (const id of [raced, racedAndCancelled, inDoubt])
        assert.match((await paused(id)).pause?.reason ?? "", NEEDS_OLD_WORKER);
      assert.deepEqual(
        [raced, racedAndCancelled, inDoubt].map((id) => effects(id)),
        [["0:charge"], ["0:charge"], []],
      );
    });

    await t.test("are then finished by a worker of 0.5, beside today's", async () => {
      startWorker(old);
      await Promise.all([
        runs.signal(raced, { name: "delivered" }),
        runs.signal(inDoubt, { name: "go" }),
      ]);
      await runs.signal(inDoubt, { name: "delivered" });

      const ends = await Promise.all(
        [raced, inDoubt, racedAndCancelled].map((id) => runs.wait(id, WAIT)),
      );

      assert.deepEqual(
        ends.map(({ state }) => state),
        ["succeeded", "succeeded", "cancelled"],
      );
      for (const id of [raced, inDoubt])
        assert.deepEqual(effects(id), ["0:charge", "0:ship", "0:unlock"]);
      assert.deepEqual(effects(racedAndCancelled), ["0:charge", "0:unlock", "0:charge.compensate"]);
    });
  });
}
