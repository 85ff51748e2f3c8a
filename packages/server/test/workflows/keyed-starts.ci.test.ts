/** Starts of single runs share transactions. Each caller gets the answer that a transaction of its own could have given. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import * as fc from "fast-check";

import type { Operations } from "../../src/app/operations.ts";
import { AppError } from "../../src/base/errors.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { asConnectionError, isConflictError } from "../../src/db/errors.ts";
import { sql } from "../../src/db/sql.ts";
import {
  startSingleRuns,
  type SingleStart,
} from "../../src/workflows/starts/transactions/start-keyed-runs.ts";
import { anEngine } from "../an-engine.ts";
import { aroundQueries } from "../around-queries.ts";
import { aDatabase } from "../database.ts";
import { SEED } from "../seed.ts";
import { untilLockWaits } from "../lock-waits.ts";
import { suiteCleanup } from "../suite.ts";
import { NO_PARTS } from "./no-parts.ts";

const NAMESPACES = ["default", "other"];
/** The database refuses runs with this input. */
const BAD = '"bad"';
/** A run that has ended is no longer in the table whose primary key would refuse it a second time. */
const WORKFLOWS = { waits: { wait: { forMs: 3_600_000 } }, ends: { pass: 1 } };

const CALL = fc.record({
  server: fc.nat(1),
  namespace: fc.nat(1),
  key: fc.constantFrom("a", "b", "c", "d", undefined),
  input: fc.constantFrom("1", "1", "1", "2", BAD),
  way: fc.constantFrom("single", "single", "single", "limited", "bulk"),
  hasRequestId: fc.boolean(),
});

describe("concurrent starts of runs", () => {
  const cleanup = suiteCleanup();
  let database: Database;
  /** By server and namespace. */
  const entrances: Operations[][] = [];
  /** What happens to the next transactions that start runs or claim keys. */
  let faults: ("lose_commit" | "lose_answer" | "none")[] = [];
  let beforeLoss: (() => Promise<unknown>) | undefined;
  let lostCount = 0;
  let deadlockCount = 0;

  const faulty: Database["transaction"] = async (work) => {
    let fault: (typeof faults)[number] | undefined;
    const lose = (what: typeof fault): void => {
      if (fault !== what) return;
      lostCount += 1;
      throw asConnectionError(new Error("lost"));
    };
    const result = await database
      .transaction(async (tx) => {
        const done = await work(
          aroundQueries(tx, (on) => (statement, name) => {
            if (/insert into baton\.(run|idempotency)\s/.test(statement.compile().text))
              fault ??= faults.shift();
            return on.query(statement, name);
          }),
        );
        lose("lose_commit");
        return done;
      })
      .catch((error: unknown) => {
        if (isConflictError(error)) deadlockCount += 1;
        throw error;
      });
    if (fault !== undefined) await beforeLoss?.();
    lose("lose_answer");
    return result;
  };
  const on = (server: number, namespace = 0): Operations =>
    entrances[server]?.[namespace] ?? assert.fail();
  const stored = (mark: string) =>
    database.query<{ id: string; input: string; transaction: string }>(sql`
      select id, input, xmin::text as transaction from baton.run where correlation_id = ${mark}
      union all
      select id, input, xmin::text from baton.run_finished where correlation_id = ${mark}`);
  const request = (mark: string, key: string | undefined, input = "1") => ({
    workflow: "waits",
    input,
    correlationId: mark,
    idempotencyKey: key && `${mark} ${key}`,
  });

  before(async () => {
    database = await aDatabase(cleanup);
    await database.query(sql`alter table baton.run add constraint no_bad check (input <> '"bad"')`);
    for (const name of ["one", "two"]) {
      const engine = await anEngine({ ...database, transaction: faulty }, cleanup, { name });
      const own: Operations[] = [];
      for (const namespace of NAMESPACES) {
        const operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
        for (const [workflow, only] of Object.entries(WORKFLOWS))
          await operations.workflowPut({ name: workflow, steps: { only } });
        own.push(operations);
      }
      entrances.push(own);
    }
  });

  it("share a transaction, also with repeated and conflicting keys", async () => {
    const mark = randomUUID();
    await on(0).runStart(request("warm", undefined));
    const requests = Array.from({ length: 60 }, (_, n) =>
      request(mark, `key ${n % 20}`, n < 40 ? "1" : "2"),
    );

    const answers = await Promise.allSettled(requests.map((one) => on(0).runStart(one)));

    assert.deepEqual(
      answers.map((one) => (one.status === "fulfilled" ? one.value.isDuplicate : one.reason.code)),
      [false, true, "idempotency_conflict"].flatMap((answer) => Array(20).fill(answer)),
    );
    assert.equal(new Set((await stored(mark)).map(({ transaction }) => transaction)).size, 1);
  });

  describe("whose input lacks the field of the limit's key", () => {
    const input = '{"account_id":7}';
    const refusal = { code: "invalid_argument", message: /no value for the key.*"\?"/ };
    const aWorkflow = async (key = "${input.account}") => {
      const name = randomUUID();
      await on(0).workflowPut({ name, limit: { count: 1, key }, steps: { only: WORKFLOWS.waits } });
      return name;
    };
    const message = (workflow: string, key = randomUUID()) => ({
      to: { workflow, key, start: { input } },
      name: "go",
      payload: "null",
    });

    it("are refused, also if a message asks for them", async () => {
      const workflow = await aWorkflow();

      await assert.rejects(on(0).runStart({ workflow, input }), refusal);
      await assert.rejects(on(0).runStartMany([{ workflow, input }]), refusal);
      await assert.rejects(on(0).messageSend(message(workflow)), refusal);
    });

    it("are accepted if the reference is optional, which still limits the other runs", async () => {
      const workflow = await aWorkflow("${input.account?}");

      const started = [
        await on(0).runStart({ workflow, input }),
        await on(0).runStart({ workflow, input: '{"account":7}' }),
      ];

      const rows = await database.query<{ limit_key: string | null }>(sql`
        select limit_key from baton.run where workflow = ${workflow} order by limit_key nulls first`);
      assert.equal(started.length, rows.length);
      assert.deepEqual(
        rows.map((row) => row.limit_key),
        [null, `${workflow} 7`],
      );
    });

    it("are accepted with a limit of their own, or from an outbox", async () => {
      const workflow = await aWorkflow();

      await on(0).runStart({ workflow, input, limit: { key: workflow, count: 1 } });
      await on(0).runStart({ workflow, input, waitedMs: 0 });
      await on(0).messageSend(message(workflow), `ffffffff${randomUUID().slice(8)}`);
    });
  });

  it("find their run after a deployment, unless they ask for another version", async () => {
    const [name, idempotencyKey] = [randomUUID(), randomUUID()];
    const deploy = (forMs: number) =>
      on(0).workflowPut({ name, steps: { only: { wait: { forMs } } } });
    const call = { workflow: name, input: "1", idempotencyKey };
    await deploy(3_600_000);
    const { runId } = await on(0).runStart(call);

    await deploy(7_200_000);

    assert.deepEqual(await on(1).runStart(call), { runId, isDuplicate: true });
    for (const other of [{ version: 2 }, { input: "2" }])
      await assert.rejects(on(1).runStart({ ...call, ...other }), { code: "idempotency_conflict" });
  });

  it("use the version that another server has just stored, with its schema", async () => {
    const name = randomUUID();
    const versions: unknown[] = [];

    for (const [type, input] of [
      ["number", "1"],
      ["integer", "1"],
      ["string", '"a"'],
    ] as const) {
      await on(1).workflowPut({ name, inputSchema: { type }, steps: { only: WORKFLOWS.waits } });
      const { runId } = await on(0).runStart(
        { ...request(name, type, input), workflow: name },
        randomUUID(),
      );
      versions.push(
        ...(await database.query(
          sql`select workflow_version as n from baton.run where id = ${runId}`,
        )),
      );
    }
    await database.query(sql`delete from baton.workflow where name = ${name}`);

    await assert.rejects(on(0).runStart({ workflow: name, input: '"a"' }), {
      code: "workflow_not_found",
    });
    assert.deepEqual([versions, (await stored(name)).length], [[{ n: 1 }, { n: 2 }, { n: 3 }], 3]);
  });

  it("start one run when its answer is lost and a new version is stored meanwhile", async () => {
    const name = randomUUID();
    await on(1).workflowPut({ name, steps: { only: WORKFLOWS.waits } });
    await on(0).runStart({ workflow: name, input: "1" });
    faults = ["lose_answer"];
    beforeLoss = () => on(1).workflowPut({ name, steps: { other: WORKFLOWS.waits } });

    const { runId } = await on(0).runStart({ ...request(name, undefined), workflow: name });
    beforeLoss = undefined;

    assert.deepEqual(
      (await stored(name)).map(({ id }) => id),
      [runId],
    );
  });

  it("start one run for each key, and tell each caller the truth", async () => {
    const plans = fc.record({
      calls: fc.array(CALL, { minLength: 2, maxLength: 30, size: "max" }),
      workflow: fc.constantFrom(...Object.keys(WORKFLOWS)),
      planned: fc.array(fc.constantFrom("lose_commit", "lose_answer", "none"), { maxLength: 3 }),
    });
    await fc.assert(
      fc.property(plans, async ({ calls, workflow, planned }) => {
        const mark = randomUUID();
        faults = [...planned];

        const told = await Promise.all(
          calls.map(async (call) => {
            const operations = on(call.server, call.namespace);
            const limit = call.way === "limited" ? { key: mark, count: 100 } : undefined;
            const one = { ...request(mark, call.key, call.input), workflow, limit };
            const requestId = call.hasRequestId ? randomUUID() : undefined;
            const answer = await (
              call.way === "bulk"
                ? operations.runStartMany([one], [], requestId).then(([first]) => first)
                : operations.runStart(one, requestId)
            ).catch((error: Error) => error);
            const started = answer instanceof Error ? undefined : answer;
            const receipt = requestId && (await operations.runStartRecover(requestId));
            assert.deepEqual(receipt, requestId && (started ? [started] : []));
            return { ...call, answer, started, content: `${call.input} ${limit?.key}` };
          }),
        );

        const winners = told.filter(({ started }) => started?.isDuplicate === false);
        assert.deepEqual(
          (await stored(mark)).map(({ id, input }) => `${id} ${input}`).sort(),
          winners.map(({ started, input }) => `${started?.runId} ${input}`).sort(),
        );
        for (const call of told) {
          const { answer, namespace, key, input, content } = call;
          const rivals = winners.filter((one) =>
            key === undefined ? one === call : one.namespace === namespace && one.key === key,
          );
          const [winner] = rivals;
          assert.ok(rivals.length <= 1);
          if (answer instanceof AppError && answer.code === "idempotency_conflict") {
            assert.equal(answer.details["runId"], winner?.started?.runId);
            assert.notEqual(content, winner?.content);
          } else if (answer instanceof Error) {
            assert.equal(input, BAD, answer);
          } else {
            assert.deepEqual([answer?.runId, content], [winner?.started?.runId, winner?.content]);
          }
        }
        assert.equal(deadlockCount, 0);
      }),
      { seed: SEED, numRuns: 20, endOnFailure: true },
    );
    faults = [];
    assert.ok(lostCount > 0);
  });

  it("lock keys in one order, and do not hold up starts without keys", async () => {
    const mark = randomUUID();
    for (const namespace of [0, 1])
      for (const key of ["a", "b", "c"]) await on(0, namespace).runStart(request(mark, key));
    const held = await database.query<{
      namespace_id: number;
      key: string;
      fingerprint: string;
    }>(sql`
      select namespace_id, substr(key, 5) as key, fingerprint from baton.idempotency
       where starts_with(key, ${`run ${mark}`}) order by namespace_id, key`);
    const repeats = held.map(({ namespace_id: namespaceId, key, fingerprint }): SingleStart => {
      const program = { programId: 0, workflow: "waits", workflowVersion: 1 };
      const given = { input: "1", correlationId: mark, tags: undefined };
      const earlierFingerprints = () => ({ fingerprint, unordered: "" });
      const idempotency = {
        key,
        ...earlierFingerprints(),
        earlierFingerprints,
        keepMs: 1,
        isFreedAtEnd: false,
      };
      return {
        start: { id: randomUUID(), namespaceId, ...program, ...given },
        keys: { idempotency, whenFull: "wait" },
        requestId: undefined,
        isPresumed: false,
      };
    });

    const starting = await database.transaction(async (tx) => {
      await tx.query(sql`
        select from baton.idempotency
         where namespace_id = ${held[0]?.namespace_id} and key = ${`run ${mark} b`} for update`);
      const calls: Promise<unknown>[] = [];
      for (const start of [
        () => startSingleRuns(database, NO_PARTS, repeats, false),
        () => startSingleRuns(database, NO_PARTS, repeats.toReversed(), false),
        () => on(0).runStart(request(mark, "b")),
        () => on(0).runStart(request(mark, "b")),
      ]) {
        calls.push(start());
        await untilLockWaits(database, { count: calls.length });
      }
      await on(0).runStart(request(mark, undefined));
      return calls;
    });

    await assert.doesNotReject(Promise.all(starting));
    assert.equal(deadlockCount, 0);
  });
});
