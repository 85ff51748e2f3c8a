/** The order of the list, the exit code of `doctor`, and how long past trouble stays. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { Fatal, task } from "@baton/sdk";

import { FINGERPRINT_PREFIX } from "../../src/engine/jobs/domain/error-fingerprint.ts";
import { KEPT_KINDS } from "../../src/engine/risks/domain/risks.ts";
import { present } from "../engine/a-job.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aPlace } from "./a-place.ts";
import { UNRESOLVED_STEP } from "./troubles.ts";

describe("the list of risks", () => {
  const baton = new TestedBaton();
  const dies = task({ name: "dies", run: (_input: unknown) => Promise.reject(new Fatal("no")) });

  it("puts the worst harm first, and doctor's exit code names it on request", async (t) => {
    const place = await aPlace(baton, t);
    const { client } = place;
    const exitCodes = async () => {
      const flags = ["", " --fail-on effects", " --fail-on stalled", " --fail-on failures"];
      return Promise.all(
        flags.map(async (flag) => (await place.shell(`baton doctor${flag}`)).exitCode),
      );
    };
    await place.deploy({ tasks: [dies] });
    await assert.rejects((await client.enqueue("dies", null)).result());
    assert.deepEqual(await exitCodes(), [0, 0, 0, 12]);
    await client.enqueue("idle", null);
    assert.deepEqual(await exitCodes(), [0, 0, 11, 11]);

    await UNRESOLVED_STEP.cause(place);

    assert.deepEqual(await exitCodes(), [0, 10, 10, 10]);
    assert.deepEqual(
      (await client.risks()).map(
        ({ harm, kind, isCountExact }) => `${harm} ${kind} ${isCountExact}`,
      ),
      ["effects step_unresolved true", "stalled worker_missing true", "failures jobs_dead true"],
    );
  });

  it("keeps a dead job and a failed run until they are dismissed, and lists later ones again", async (t) => {
    const place = await aPlace(baton, t);
    const { client, query } = place;
    await place.deploy({ tasks: [dies] });
    await client.workflows.put({
      name: "w",
      timeoutMs: 1,
      steps: { a: { wait: { signal: "go" } } },
    });
    const fail = async () => {
      await assert.rejects((await client.enqueue("dies", null)).result());
      await client.runs.wait((await client.runs.start("w", null)).id);
    };
    const listed = async () => (await client.risks()).map(({ kind, count }) => `${count} ${kind}`);
    await fail();
    const older = "- interval '3 days'";
    await query(
      `update baton.job_finished set finished_at = finished_at ${older} where lane_id in (select id from baton.lane where namespace_id = OWN)`,
    );
    await query(
      `update baton.run_finished set finished_at = finished_at ${older} where namespace_id = OWN`,
    );
    await query(`update baton.incident set at = at ${older} where namespace_id = OWN`);
    assert.deepEqual(await listed(), ["1 jobs_dead", "1 runs_failed"]);

    for (const { subjects } of await client.risks())
      await place.run(present(subjects[0]?.dismissal).command);

    assert.deepEqual(await listed(), []);
    await fail();
    await until(async () => (await listed()).join() === "1 jobs_dead,1 runs_failed");
    await client.dismissRisk("runs_failed", { before: new Date(Date.now() - 3_600_000) });
    assert.equal((await listed()).length, 2);
    await client.dismissRisk("runs_failed");
    assert.deepEqual(await listed(), ["1 jobs_dead"]);
  });

  it("keeps a job that has died after the list was read", async (t) => {
    const place = await aPlace(baton, t);
    await place.deploy({ tasks: [dies] });
    const die = async () => assert.rejects((await place.client.enqueue("dies", null)).result());
    await die();
    const [seen] = await place.client.risks();
    await die();

    await place.run(present(seen?.subjects[0]?.dismissal).command);

    assert.deepEqual(
      (await place.client.risks()).map(({ kind, count }) => [kind, count]),
      [["jobs_dead", 1]],
    );
  });

  it("says that a mistyped name matches nothing, and accepts the right one twice", async (t) => {
    const place = await aPlace(baton, t);
    await place.deploy({ tasks: [dies] });
    await assert.rejects((await place.client.enqueue("dies", null)).result());
    const nothing = { code: "invalid_argument", message: /Nothing was dismissed/ };

    for (const kind of KEPT_KINDS)
      for (const name of ["deis", randomUUID(), `${FINGERPRINT_PREFIX}0123456789abcdef`])
        await assert.rejects(place.client.dismissRisk(kind, { name }), nothing);
    await assert.rejects(place.client.dismissRisk("jobs_in_doubt", { name: "dies" }), nothing);
    await assert.rejects(place.run("baton risks dismiss jobs_dead deis"));
    await place.client.dismissRisk("jobs_dead", { name: "dies" });
    await place.client.dismissRisk("jobs_dead", { name: "dies" });
  });

  it("refuses to dismiss what ends with its cause, or an empty name", async () => {
    for (const [kind, name] of [["worker_missing"], ["runs_failed", ""]])
      await assert.rejects(baton.client.dismissRisk(kind ?? "", { name }), {
        code: "invalid_argument",
      });
  });
});
