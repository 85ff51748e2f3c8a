/** Runs that the SDKs of 0.5 have begun with `workflow({ run })` and `@workflow`, on a server of 0.6 that is then upgraded. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import path from "node:path";
import { it } from "node:test";

import type { Run } from "@baton/sdk";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { commandOf, missingHistory } from "../../scripts/revisions.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { dismissByHand, endByHand, NOT_CONTINUED } from "./end-by-hand.ts";
import { releaseTree } from "./release-tree.ts";
import { programIn, Release, TODAY, WAIT, WAIT_MS } from "./release.ts";

const lacksRelease = await missingHistory(TODAY, "1a088bc9");
const OLD_ADVICE = /A worker with the SDK of 0\.5/;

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
    const [old, last] = await Promise.all([releaseTree("1a088bc9"), releaseTree("0b5a27991")]);
    const release = await Release.today(stage);
    const connection = await anEmptyDatabaseConnection(stage);
    const settings = { DATABASE_URL: databaseUrl(connection), BATON_METRICS_PORT: "off" };
    const server = await release.server(settings, last);
    const client = release.client({ address: server.address });
    const baton = (...words: readonly string[]) =>
      release.command({ BATON_ADDRESS: server.address }, ...words);
    const operator = { client, baton };
    const { folder } = release;
    const { runs } = client;
    const optionsOf = (
      tree: string,
      isEarly = false,
      form = tree === old ? "older" : "durable",
    ) => ({
      cwd: programIn(tree, ""),
      env: {
        ...{ PATH: process.env["PATH"], PYTHONPATH: path.join(tree, "python/src") },
        ...{ BATON_ADDRESS: server.origin, BATON_TEST_FOLDER: folder, BATON_CODE_VERSION: form },
        ...{ FORM: form, IS_EARLY: String(isEarly) },
      },
    });
    const startWorker = (...given: Parameters<typeof optionsOf>) => {
      const { program, work } = commandsOf(given[0]);
      const options = optionsOf(...given);
      const name = `--name=${options.env.FORM}-${given[1] === true ? "early" : "main"}`;
      const child = spawn(program, [...work, name], { ...options, stdio: "ignore" });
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

    const [stopOldWorker, stopEarlyWorker] = [startWorker(old), startWorker(old, true)];
    for (const name of ["order", "pinned", "ticket", "early"])
      await until(name, WAIT_MS, () => client.workflows.get(name).catch(() => undefined));
    const begin = async (story: string, step = "signal:go", workflow = "order") =>
      (await reaches((await runs.start(workflow, { story })).id, step)).id;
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
    const [pinned, pinnedAndRaced, earlyRaced, earlyInDoubt, unrefunded, lateRaced] =
      await Promise.all([
        begin("waiting", "signal:go", "pinned"),
        begin("raced", "signal:go", "pinned"),
        begin("raced", "signal:go", "early"),
        begin("in doubt", "charge", "early"),
        begin("unrefunded", "pack", "early"),
        begin("raced", "signal:go", "early"),
      ]);
    await runs.wait(unrefunded, WAIT);
    await until("a failed charge", WAIT_MS, async () => effects(earlyInDoubt, "tried")[1]);
    await Promise.all([stopOldWorker(), stopEarlyWorker()]);

    // Release 0.6 stores the advice to start a worker of 0.5.
    const stopLastWorker = startWorker(last, true);
    await runs.signal(earlyRaced, { name: "go" });
    await runs.undo(unrefunded, "charge");
    for (const id of [earlyRaced, earlyInDoubt]) await paused(id);
    await runs.wait(unrefunded, WAIT);
    const advised = [earlyRaced, earlyInDoubt, unrefunded];
    for (const id of advised) assert.match(JSON.stringify(await runs.get(id)), OLD_ADVICE);
    // While such a worker is connected, it also stores jobs that require one. A pause keeps the worker from taking them.
    await client.holds.pause("worker", "older-early");
    const stopPausedWorker = startWorker(old, true);
    const pool = aPool(stage, connection);
    await until("a job for a worker of 0.5", WAIT_MS, async () => {
      const text = `select from baton.job join baton.lane on lane.id = lane_id where run_id = $1 and wants like '%older-form%'`;
      return (await pool.query(text, [earlyInDoubt])).rows[0];
    });
    await Promise.all([stopPausedWorker(), stopLastWorker()]);
    await server.replace(TODAY);
    release.proceed();

    await t.test("no longer have the advice that 0.6 has stored", async () => {
      for (const id of advised) {
        const text = JSON.stringify(await runs.get(id));
        assert.match(text, NOT_CONTINUED);
        assert.doesNotMatch(text, OLD_ADVICE);
      }
    });

    await t.test("do not get that advice from a worker of 0.6", async () => {
      const stop = startWorker(last, true);
      await runs.signal(lateRaced, { name: "go" });

      assert.match((await paused(lateRaced)).pause?.reason ?? "", NOT_CONTINUED);
      await stop();
    });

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
      assert.match((stdout + stderr).replaceAll(/\s+/g, " "), NOT_CONTINUED);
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
        assert.match((await paused(id)).pause?.reason ?? "", NOT_CONTINUED);
      assert.deepEqual(
        [raced, racedAndCancelled, inDoubt].map((id) => effects(id)),
        [["0:charge"], ["0:charge"], []],
      );
    });

    await t.test(
      "can then be ended by hand, which lists each charge and repeats none",
      async () => {
        for (const id of [raced, racedAndCancelled, earlyRaced]) {
          assert.deepEqual(await endByHand(operator, id), ["charge"]);
          assert.deepEqual([(await runs.get(id)).state, effects(id)], ["cancelled", ["0:charge"]]);
        }
        assert.deepEqual(await endByHand(operator, inDoubt), ["charge"]);
        assert.deepEqual(effects(inDoubt), []);
      },
    );

    await t.test("go on under corrected code, even if their job required 0.5", async () => {
      startWorker(TODAY, true, "corrected");

      await reaches(earlyInDoubt, "signal:go");

      assert.equal((await deliver(earlyInDoubt)).state, "succeeded");
      assert.deepEqual(effects(earlyInDoubt), ["0:charge", "0:ship", "0:unlock"]);
    });

    await t.test("keep an unresolved step through an undo, until it is dismissed", async () => {
      await assert.rejects(baton("runs", "undo", unrefunded, "charge", "--wait"), { code: 1 });

      assert.deepEqual(await dismissByHand(operator, unrefunded), ["charge"]);
      assert.deepEqual(effects(unrefunded), ["0:charge"]);
    });

    await t.test("are moved to the new code if they are pinned, or ended by hand", async () => {
      const missing = async () =>
        (await client.risks()).find(({ kind }) => kind === "code_version_missing");
      const { remedy, subjects } = (await missing()) ?? assert.fail("no risk is listed");
      const [move = assert.fail("no move is advised")] = subjects.flatMap((one) => one.repairs);

      await assert.rejects(baton(...move.words), ({ stdout }: { stdout: string }) => {
        assert.match(stdout, NOT_CONTINUED);
        return true;
      });
      assert.match(remedy, /baton runs cancel --force/);
      await baton("runs", "cancel", pinnedAndRaced, "--force");

      assert.equal((await deliver(pinned)).state, "succeeded");
      assert.deepEqual(effects(pinned), ["0:charge", "0:ship", "0:unlock"]);
      assert.deepEqual(await dismissByHand(operator, pinnedAndRaced), ["charge"]);
      assert.deepEqual([effects(pinnedAndRaced), await missing()], [["0:charge"], undefined]);
    });
  });
}
