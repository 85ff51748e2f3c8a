/** The real SDKs of release 0.5 against today's server. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";

import { aServer } from "../../packages/server/test/cli.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { lacksGo } from "../go-environment.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { goHolderOf } from "./go-holder.ts";
import { Release, TODAY, WAIT_MS } from "./release.ts";
import { eventually } from "./upgrade.ts";

const commit = "1a088bc9";
const skip = lacksPython() || (await missingHistory(TODAY, commit));
const PYTHON = "from batonq import task, Worker\n@task\ndef add() -> int: return 1\n";

it(`an SDK of ${commit}`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const { address, httpPort } = await aServer(stage);
  const httpUrl = `http://127.0.0.1:${httpPort}`;
  const python = (code: string) =>
    promisify(execFile)(pythonEnvironment(), ["-c", PYTHON + code], {
      env: {
        BATON_ADDRESS: address,
        BATON_URL: httpUrl,
        PYTHONPATH: path.join(release.directory, "python/src"),
      },
      timeout: WAIT_MS,
    });
  const OF_PYTHON = /batonq\/0\.5\.0 is too old .* Upgrade batonq/;

  await t.test("is told what to do, as a worker in TypeScript", async () => {
    release.worker({ BATON_ADDRESS: address });
    await eventually("the refusal", () =>
      /baton-sdk-js\/0\.5\.0 is too old .* Upgrade @baton\/sdk/.test(release.logs()),
    );
  });
  await t.test("is told what to do, as a client in TypeScript", () =>
    assert.rejects(
      release.client({ address }).enqueue("add", null),
      /too old .* Upgrade @baton\/sdk/,
    ),
  );
  await t.test(
    "is told what to do, as a worker and a client in Go",
    { skip: lacksGo() },
    async () => {
      const holder = await goHolderOf(release);
      const options = { cwd: release.folder, env: { BATON_ADDRESS: address }, timeout: WAIT_MS };
      for (const role of ["worker", "client"])
        await assert.rejects(
          promisify(execFile)(holder, [role], options),
          /baton-sdk-go\/0\.5\.0 is too old .* Upgrade Baton's Go module/,
        );
    },
  );
  await t.test("is told what to do, as a worker in Python", () =>
    assert.rejects(python("Worker([add]).run()"), OF_PYTHON),
  );
  await t.test("is told what to do, as a client in Python", () =>
    assert.rejects(python("add.enqueue()"), OF_PYTHON),
  );
  await t.test("is not confused with other callers", async () => {
    for (const agent of ["curl/0.4.1", "baton-sdk-rust/0.1.0", "batonq/0.10.0"]) {
      const response = await fetch(`${httpUrl}/api/v1/tasks`, { headers: { "user-agent": agent } });
      assert.equal(response.status, 200);
    }
  });
});
