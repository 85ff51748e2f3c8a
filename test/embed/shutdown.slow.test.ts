/** The same cases for the web servers of both languages. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { onServer, startTestPostgres } from "../../packages/server/test/run-postgres.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage, type Stage } from "../stage.ts";
import { until, within } from "../until.ts";
import { eventually, pidsBelow } from "./an-application.ts";
import { listening, SITES } from "./sites.ts";

const WAIT_MS_MAX = 120_000;
const BATON_TEST_COMMAND = `"${process.execPath}" --conditions=source "${import.meta.dirname}/../../packages/server/src/cli/baton.ts"`;
const PYTHON_SITES: Readonly<Record<string, string>> = {
  Uvicorn: "-m uvicorn --port=0 shutdown_site:asgi",
  Gunicorn:
    "-m gunicorn --bind=127.0.0.1:0 --threads=4 --timeout=600 --graceful-timeout=600 --no-control-socket shutdown_site:wsgi()",
};

for (const name of [...Object.keys(SITES), ...Object.keys(PYTHON_SITES)]) {
  const skip = process.platform === "linux" ? name in PYTHON_SITES && lacksPython() : "needs /proc";

  describe(`an application on ${name}`, { skip, concurrency: true }, () => {
    it("drains from a signal to all processes, answers its last request, and ends with an open dashboard", async (t) => {
      const stage = aStage(t);
      const connection = await aDatabaseConnection(stage);
      const countOf = (rows: string) =>
        onServer(connection, async (db) => (await db.query(`select from ${rows}`)).rowCount);
      const site = await aSite(stage, name, { APP_DATABASE: databaseUrl(connection) });
      await site.startJob();
      const follow = async () => (await site.api("summary/events")).text();
      const stream = (await site.api("summary/events")).text();
      const tab = stream.then(() =>
        eventually("a refusal", () =>
          follow().then(
            () => false,
            () => true,
          ),
        ),
      );
      const late = fetch(`${site.origin}/late`);
      await site.printed(/a request waits/);

      site.signalAll("SIGTERM");
      await eventually(
        "the drain",
        async () => (await countOf("baton.worker where is_draining")) === 1,
      );
      site.openGate();

      assert.equal(await (await within(WAIT_MS_MAX, "the response", late)).text(), "done");
      assert.equal((await site.ended()).match(/a job waits/g)?.length, 2);
      await tab;
      assert.deepEqual([await countOf("baton.job"), await countOf("baton.server")], [0, 1]);
    });

    // The others differ only in their mounts.
    if (name !== "node:http" && name !== "Uvicorn") return;

    it("starts and stops while its separate server is down", async (t) => {
      const stage = aStage(t);
      const url = await listening(stage, (request) => request.socket.destroy());
      const site = await aSite(stage, name, { BATON_ADDRESS: new URL(url).host, BATON_URL: url });

      assert.equal((await site.api("jobs")).status, 503);
      site.child.kill("SIGTERM");
      assert.match(await site.ended(), /has not connected yet/);
    });

    it("stops although the database went down during a job", async (t) => {
      const stage = aStage(t);
      const postgres = await startTestPostgres();
      const site = await aSite(stage, name, { APP_DATABASE: databaseUrl(postgres.connection) });
      await site.startJob();

      await postgres.stop();
      site.openGate();
      site.child.kill("SIGTERM");

      assert.match(await site.ended(), /outcomes/);
    });
  });
}

async function aSite(stage: Stage, name: string, environment: Record<string, string>) {
  const cwd = aDirectory(stage);
  const env = {
    ...process.env,
    ...environment,
    BATON_TEST_COMMAND,
    TMPDIR: cwd,
    PYTHONPATH: import.meta.dirname,
  };
  const python = PYTHON_SITES[name]?.split(" ");
  const node = ["--conditions=source", path.join(import.meta.dirname, "site-program.ts"), name];
  const child = spawn(python ? pythonEnvironment() : process.execPath, python ?? node, {
    cwd,
    env,
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += data));
  // The embedded server shares standard error, so this waits for its end too.
  const closed = once(child, "close").then(() => output);
  const signalAll = (signal: NodeJS.Signals) => {
    for (const pid of pidsBelow(cwd, "")) process.kill(pid, signal);
  };
  stage.after(() => {
    if (stage.hasFailed) console.error(output.slice(-5_000));
    signalAll("SIGKILL");
  });
  const printed = (pattern: RegExp) =>
    until(String(pattern), WAIT_MS_MAX, () => {
      assert.equal(child.exitCode, null, output);
      return pattern.exec(output)?.[0];
    });
  const origin = await printed(/http:\/\/127.0.0.1:\d+(?=\s)/);
  const api = (route: string, options = {}) =>
    fetch(`${origin}/admin/baton/api/v1/${route}`, options);
  return {
    ...{ child, origin, api, printed, signalAll },
    startJob: async () => {
      await api("jobs", {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: '{"task":"work"}',
      });
      await printed(/a job waits/);
    },
    openGate: () => writeFileSync(path.join(cwd, "gate"), ""),
    ended: () => within(WAIT_MS_MAX, "the end of all processes", closed),
  };
}
