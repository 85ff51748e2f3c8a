/** The upgrade procedure, with the real servers and SDKs of the last release. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { LAST_RELEASE, missingHistory } from "../../scripts/revisions.ts";
import { lacksGo } from "../go-environment.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { goHolderOf } from "./go-holder.ts";
import { programIn, Release, TODAY, WAIT, WAIT_MS, type Server } from "./release.ts";
import { eventually } from "./upgrade.ts";

const { commit } = LAST_RELEASE;
const skip = lacksPython() || lacksGo() || (await missingHistory(TODAY, commit));
/** Longer than a worker's default lease of 7 s. */
const OUTAGE_MS = 10_000;

it(`the upgrade from ${commit}`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const settings = { DATABASE_URL, BATON_METRICS_PORT: "off" };
  const server = await release.server(settings);
  const holders = await holdersOf(release);
  const env = {
    BATON_ADDRESS: server.address,
    BATON_URL: server.origin,
    PYTHONPATH: path.join(release.directory, "python/src"),
  };
  const options = { cwd: release.folder, env };
  const started = (): readonly string[] => {
    const file = path.join(release.folder, "started");
    return existsSync(file) ? readFileSync(file, "utf8").trim().split("\n").sort() : [];
  };
  for (const [program, ...words] of Object.values(holders)) {
    const worker = spawn(program, [...words, "worker"], { ...options, stdio: "ignore" });
    stage.after(() => worker.kill("SIGKILL"));
  }
  const old = release.client({ address: server.address });
  const languages = Object.keys(holders).sort();
  await eventually("the workers", async () => {
    const tasks = (await old.workers()).flatMap((worker) => worker.tasks);
    return languages.every((language) => tasks.includes(`hold-${language}`));
  });
  const jobs = await Promise.all(
    languages.map((one) => old.enqueue(`hold-${one}`, one === "python" ? { name: one } : one)),
  );
  await eventually("the jobs to start", () => started().length === languages.length);

  const run = async ([program, ...words]: readonly [string, ...string[]], at: Server) => {
    const own = { ...options, env: { ...env, BATON_ADDRESS: at.address, BATON_URL: at.origin } };
    const { stdout } = await promisify(execFile)(program, words, { ...own, timeout: WAIT_MS });
    return stdout.trim();
  };

  await t.test("waits for its servers to stop, and leaves them working", async () => {
    await assert.rejects(release.server(settings, TODAY), /schema_too_old|stop all/i);

    for (const job of jobs) assert.equal((await job.get()).state, "running");
  });

  await server.stop();
  await sleep(OUTAGE_MS);
  await server.replace(TODAY);

  await t.test("lets its workers keep their running jobs", async () => {
    await eventually("the workers to return", async () => {
      const active = (await old.workers()).filter(({ state }) => state === "active");
      return languages.every((one) => active.some(({ tasks }) => tasks.includes(`hold-${one}`)));
    });
    release.proceed();
    for (const [index, job] of jobs.entries()) {
      assert.equal(await job.result(WAIT), `held ${languages[index]}`);
      assert.equal((await job.get()).attempt, 1);
    }
    assert.deepEqual(started(), languages);
  });
  for (const [language, words] of Object.entries(holders))
    await t.test(`serves its client and worker in ${language}`, async () => {
      assert.equal(await run([...words, "client"], server), "held client");
    });
  await t.test("serves its repairs, which send a field that today's SDKs lack", async () => {
    const submit = () => old.enqueue("hold-go", "late", { queue: "nobody", deadlineMs: 1 });
    const [first, second] = [await submit(), await submit()];
    for (const job of [first, second]) await assert.rejects(job.result(WAIT), /deadline_exceeded/);
    await old.workflows.put({ name: "late", steps: { one: { wait: { signal: "go", forMs: 1 } } } });
    const failed = await old.runs.wait((await old.runs.start("late", null)).id, WAIT);

    await old.redrive(first.id);
    const code = `with batonq.Client() as c: c.job("${second.id}").redrive(); c.runs.handle("${failed.id}").retry()`;
    await run([pythonEnvironment(), "-c", `import batonq\n${code}`], server);
  });
  await t.test("keeps its servers from starting again", async () => {
    await assert.rejects(server.replace(release.directory), /a newer release has upgraded it/);
  });
});

/** By language, the words that run the program with the release's SDK. */
async function holdersOf(release: Release) {
  const { directory } = release;
  const script = programIn(directory, "holders/holder-program.ts");
  return {
    typescript: [process.execPath, "--conditions=source", script],
    python: [pythonEnvironment(), programIn(directory, "holders/holder.py")],
    go: [await goHolderOf(release)],
  } satisfies Record<string, readonly [string, ...string[]]>;
}
