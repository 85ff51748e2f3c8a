/** From an error to its repair, and the record of it. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { until } from "../until.ts";

async function aBench(t: TestContext) {
  const stops: (() => Promise<void>)[] = [];
  t.after(async () => {
    for (const stop of stops.toReversed()) await stop();
  });
  const cleanup = { after: (stop: () => Promise<void>) => void stops.push(stop) };
  const engine = await anEngine(await aDatabase(cleanup), cleanup);
  const worker = await aPlayedWorker(engine, { tasks: [{ name: "pay" }] });
  const { operations } = engine;
  /** Ends the next job. */
  const end = async (message?: string) => {
    const job = await worker.job();
    const outcome =
      message === undefined
        ? { kind: "succeeded" as const, result: "1" }
        : { kind: "failed" as const, error: { code: "Error", message } };
    await worker.connection.outcomes([{ ...refOf(job), ...outcome, durationMs: 40 }]);
    return job.id;
  };
  const die = async (message: string) => {
    await operations.submit([{ task: "pay", input: "1", maxAttempts: 1 }]);
    return end(message);
  };
  const start = async (steps: object, input: unknown = null) =>
    (await operations.runStart({ definition: { name: "w", steps }, input: JSON.stringify(input) }))
      .runId;
  const groups = async () => (await operations.errorList({})).groups;
  const as = (name: string) => engine.entrance.enterAs({ name, permissions: "all" });
  return { engine, operations, end, die, start, groups, as };
}

const PAY = { task: "pay", maxAttempts: 1 };
const UNPAID = [{ step: "*", answer: "never_happened" }] as const;

describe("errors", () => {
  it("are grouped by what went wrong, and one group is redriven alone", async (t) => {
    const { operations, die, groups } = await aBench(t);
    const kinds = [
      ["SMTP 451 try later, ann@a.example", "SMTP 451 try later, bob@b.example"],
      ["SMTP 550 try later, ann@a.example"],
      [
        "Order 7 (ch_3Nx) failed at 2026-01-02T03:04:05.678Z",
        "Order 471 (ch_9aB) failed at 2027-11-12T13:14:15.000Z",
      ],
      ["Template variable name is missing \0\ud800"],
      [""],
    ];
    const ids = [];
    for (const messages of kinds) ids.push(await Array.fromAsync(messages.values(), die));

    const found = await groups();
    const members = await Array.fromAsync(found, async ({ fingerprint }) =>
      (await operations.jobList({ filter: { errorCode: fingerprint } })).items
        .map(({ id }) => id)
        .toReversed(),
    );

    const counted = await operations.jobCount(
      { errorCode: present(found[0]).fingerprint },
      { isQuick: true },
    );
    assert.equal(counted.counts.dead, 2);
    assert.deepEqual(new Set(members.map(String)), new Set(ids.map(String)));
    assert.deepEqual(
      found.map(({ trend }) => trend.at(-1)),
      [2, 2, 1, 1, 1],
    );
    assert.equal(
      (await operations.redriveMany({ errorCode: present(found[0]).fingerprint }, undefined))
        .redrivenCount,
      2,
    );
    assert.equal((await groups()).length, kinds.length - 1);
  });

  it("that are known count what has died since", async (t) => {
    const { operations, die, groups, as } = await aBench(t);
    await die("Timeout after 10 ms");
    const { fingerprint } = present((await groups())[0]);

    await (await as("ann")).errorMark(fingerprint, "Ticket 7");
    await die("Timeout after 20 ms");

    const { known, count } = present((await groups())[0]);
    assert.deepEqual([count, known?.by, known?.note, known?.sinceCount], [2, "ann", "Ticket 7", 1]);
    await operations.errorUnmark(fingerprint);
    assert.equal((await groups())[0]?.known, undefined);
  });
});

describe("a repaired run", () => {
  it("keeps its failure and the author of the edit, and leaves the errors", async (t) => {
    const { engine, operations, end, start, groups, as } = await aBench(t);
    const id = await start({ pay: PAY });
    const jobId = await end("No such card");
    assert.equal((await groups())[0]?.stepCount, 1);

    await (await as("ann")).runRerun(id, "pay", '{"card":12345678901234567891}', UNPAID);
    await end();

    const { items } = await operations.runHistoryGet(id);
    assert.deepEqual(
      items.map(({ kind, by, step, reason, input, jobId: job }) => [
        kind,
        by,
        step,
        reason,
        input,
        job,
      ]),
      [
        ["failed", undefined, "pay", "No such card", undefined, jobId],
        ["rerun", "ann", "pay", undefined, '{"card":12345678901234567891}', undefined],
      ],
    );
    assert.deepEqual(await groups(), []);
    const viewer = await engine.entrance.enterAs({
      name: "v",
      permissions: new Set(["runs:read"] as const),
    });
    assert.deepEqual(
      (await viewer.runHistoryGet(id)).items.map(({ input, isEdited }) => [input, isEdited]).at(-1),
      [undefined, true],
    );
  });

  it("takes the dead steps of its items out of the errors", async (t) => {
    const { operations, end, start, groups } = await aBench(t);
    const id = await start({ all: { each: [1], steps: { pay: PAY } } });
    await end("No such card");
    await until(async () => (await operations.runGet(id)).state === "failed");

    await operations.runRetry(id);
    await end("Still no such card");

    assert.deepEqual(
      (await groups()).map(({ message }) => message),
      ["Still no such card"],
    );
  });

  it("has no entry for a command that was refused or changed nothing", async (t) => {
    const { operations, start } = await aBench(t);
    const id = await start({ a: { pass: 1 } });

    await operations.runRetry(id);
    await assert.rejects(operations.runRerun(id, "a", "1"), { code: "change_refused" });

    assert.deepEqual((await operations.runHistoryGet(id)).items, []);
  });
});

describe("a dead step in a run below another", () => {
  const nestings = { item: { each: [1], steps: { pay: PAY } }, child: { workflow: "kid" } };
  async function aFailedTree(t: TestContext, nested: object) {
    const bench = await aBench(t);
    const { operations, start, end } = bench;
    await operations.workflowPut({ name: "kid", steps: { all: nestings.item } });
    const id = await start({ first: { pass: 1 }, x: { needs: "first", ...nested } });
    const reaches = (state: string) =>
      until(async () => (await operations.runGet(id)).state === state);
    await end("No such card");
    await reaches("failed");
    return { ...bench, id, reaches };
  }

  for (const [name, nested] of Object.entries(nestings)) {
    it(`is retried in bulk through its root (${name})`, async (t) => {
      const { operations, end, id, reaches, groups } = await aFailedTree(t, nested);

      const { items } = await operations.runChangeMany({
        kind: "retry",
        filter: { errorCode: "Error" },
      });
      await end();

      assert.deepEqual(
        items.map(({ runId }) => runId),
        [id],
      );
      await reaches("succeeded");
      assert.deepEqual(await groups(), []);
    });

    for (const repair of ["restart", "rerun", "rerun before", "skip"]) {
      it(`is neither an error nor retried in bulk after a ${repair} (${name})`, async (t) => {
        const { operations, end, id, reaches, groups } = await aFailedTree(t, nested);

        if (repair === "restart") await operations.runRestart(id, undefined, { decisions: UNPAID });
        else if (repair === "skip") await operations.runSkip(id, "x", UNPAID);
        else await operations.runRerun(id, repair === "rerun" ? "x" : "first", undefined, UNPAID);
        if (repair !== "skip") await end();
        await reaches("succeeded");

        assert.deepEqual(await groups(), []);
        for (const filter of [{}, { workflow: "kid" }, { parentId: id }]) {
          const { items } = await operations.runChangeMany({ kind: "retry", filter });
          assert.deepEqual(
            items.filter(({ refusal }) => refusal === undefined),
            [],
          );
        }
      });
    }
  }
});

describe("runs in bulk", () => {
  it("are retried by their error, after a dry run that changes nothing", async (t) => {
    const { operations, end, start, groups } = await aBench(t);
    for (const message of ["Declined 1", "Gone", "Declined 2"]) {
      await start({ pay: PAY });
      await end(message);
    }
    const change = {
      kind: "retry",
      filter: { errorCode: present((await groups())[0]).fingerprint },
      limit: 1,
    } as const;
    const counts = async () => (await operations.runCount({})).counts;

    assert.equal((await operations.runChangeMany({ ...change, isDryRun: true })).matchedCount, 2);
    const hurried = { ...change, limit: 100, isDryRun: true, pageMsMax: 0 };
    const first = await operations.runChangeMany(hurried);
    const second = await operations.runChangeMany({ ...hurried, cursor: first.nextCursor });
    assert.deepEqual(
      [first.items.length, second.items.length, second.nextCursor],
      [1, 1, undefined],
    );
    assert.notEqual(first.items[0]?.runId, second.items[0]?.runId);
    assert.equal((await counts()).failed, 3);
    const { nextCursor: cursor } = await operations.runChangeMany(change);
    const last = await operations.runChangeMany({ ...change, cursor });

    assert.deepEqual(
      [last.nextCursor, await counts()],
      [undefined, { running: 2, succeeded: 0, failed: 1, cancelled: 0 }],
    );
  });

  it("are paused and resumed with their child workflows", async (t) => {
    const { operations, start } = await aBench(t);
    await operations.workflowPut({ name: "payout", steps: { a: { wait: { signal: "go" } } } });
    await start({ payout: { workflow: "payout" } });
    const isPaused = async () =>
      (await operations.runList({ filter: {} })).items.map((run) => run.activity === "paused");
    await until(async () => (await isPaused()).length === 2);

    await operations.runChangeMany({ kind: "pause", filter: {} });
    const paused = await isPaused();
    await operations.runChangeMany({ kind: "resume", filter: {} });

    assert.deepEqual([...paused, ...(await isPaused())], [true, true, false, false]);
  });

  it("keep their finally steps when a cancel is repeated", async (t) => {
    const { operations, end } = await aBench(t);
    const definition = {
      name: "w",
      steps: { a: { wait: { signal: "go" } } },
      finally: { refund: PAY },
    };
    const { runId } = await operations.runStart({ definition, input: "null" });

    await operations.runChangeMany({ kind: "cancel", filter: {} });
    await operations.runChangeMany({ kind: "cancel", filter: {} });
    await end();

    const { state, steps } = await operations.runGet(runId);
    assert.deepEqual([state, steps[1]?.state], ["cancelled", "succeeded"]);
  });
});

describe("a step's executions", () => {
  it("are all its iterations and branches", async (t) => {
    const { operations, end, start } = await aBench(t);
    const steps = { all: { ...PAY, each: [1, 2] }, note: { needs: "all", pass: 1 } };
    const id = await start({ twice: { loop: { items: ["a", "b"] }, steps } });
    for (let count = 0; count < 4; count += 1) await end();

    const first = await operations.stepExecutionList(id, "all", { limit: 3 });
    const rest = await operations.stepExecutionList(id, "all", { cursor: first.nextCursor });
    const notes = await operations.stepExecutionList(id, "note", {});

    assert.deepEqual(
      [...first.items, ...rest.items, ...notes.items].map(
        ({ iteration, branch, state }) => `${iteration} ${branch} ${state}`,
      ),
      ["1 0", "1 1", "2 0", "2 1", "1 undefined", "2 undefined"].map(
        (place) => `${place} succeeded`,
      ),
    );
  });
});

describe("the inbox", () => {
  const ask = { approval: { title: "Refund ${item.amount}", details: { order: "${item.order}" } } };
  const refunds = [
    { order: "A", amount: 5 },
    { order: "B", amount: 5000 },
  ];
  const approve = { name: "approval:ask", payload: '{"isApproved":true,"comment":"fine"}' };

  it("refuses a decision about a request that the approver has not seen", async (t) => {
    const { operations, start, as } = await aBench(t);
    const inLoop = JSON.parse(JSON.stringify(ask).replaceAll("${item", "${all.item"));
    const id = await start(
      { all: { loop: { items: "${input}" }, steps: { ask: inLoop } } },
      refunds,
    );
    const seen = present((await operations.approvalList({})).items[0]);

    await (await as("ann")).runSignal(id, { ...approve, execution: seen.execution });
    await assert.rejects(operations.runSignal(id, { ...approve, execution: seen.execution }), {
      code: "change_refused",
    });

    const { items } = await operations.approvalList({});
    assert.deepEqual(
      [seen, ...items].map(({ title, details }) => [title, details]),
      [
        ["Refund 5", '{"order":"A"}'],
        ["Refund 5000", '{"order":"B"}'],
      ],
    );
    const [entry] = (await operations.runHistoryGet(id)).items;
    assert.deepEqual(
      [entry?.kind, entry?.by, entry?.title, entry?.comment],
      ["approved", "ann", "Refund 5", "fine"],
    );
  });

  it("has the items of a list, and hides their requests from viewers", async (t) => {
    const { engine, operations, start } = await aBench(t);
    await start({ all: { each: "${input}", steps: { ask } } }, refunds);
    await until(async () => (await operations.approvalList({})).count === 2);
    const viewer = await engine.entrance.enterAs({
      name: "v",
      permissions: new Set(["runs:read"] as const),
    });

    const first = await operations.approvalList({ limit: 1 });
    const second = await operations.approvalList({ cursor: first.nextCursor });

    assert.deepEqual(
      [...first.items, ...second.items].map(({ workflow, title }) => `${workflow} ${title}`),
      ["w Refund 5", "w Refund 5000"],
    );
    const hidden = present((await viewer.approvalList({})).items[0]);
    assert.deepEqual(
      [hidden.title, hidden.details, hidden.mayDecide],
      [undefined, undefined, false],
    );
    assert.doesNotMatch(JSON.stringify((await viewer.runGet(hidden.runId)).steps), /Refund|order/);
  });

  it("waits for the steps that a request refers to, and never cuts its details", async (t) => {
    const { operations, end, start } = await aBench(t);
    await start({ ask: { approval: { title: "Pay ${pay.output}?" } }, pay: PAY });
    const large = await start({ ask: { approval: { details: "${input}" } } }, "x".repeat(20_000));
    assert.equal((await operations.approvalList({})).count, 0);

    await end();

    assert.deepEqual(
      (await operations.approvalList({})).items.map(({ title }) => title),
      ["Pay 1?"],
    );
    assert.equal((await operations.runGet(large)).error?.code, "payload_too_large");
  });
});
