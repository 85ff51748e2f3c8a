import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { before, beforeEach, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { DEFAULT_SCOPE, LOCAL_ADMINISTRATOR, type Caller } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { RiskReader, type RiskSource } from "../../src/engine/risks/dispatch/risk-reader.ts";
import { riskFindings, type Found } from "../../src/engine/risks/domain/risk-list.ts";
import { RISK_KINDS, RISKS } from "../../src/engine/risks/domain/risks.ts";
import { incidentClear, incidentNote } from "../../src/engine/risks/store/risk.ts";
import { tellRisksOnce } from "../../src/notifications/dispatch/tell-risks.ts";
import { groupOfRisks } from "../../src/notifications/store/group.ts";
import { riskSamples, workAtRiskSamples } from "../../src/telemetry/risk-samples.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

/** Callers with other rights must not get each other's answers. */
const SHARED = { asked: "risks", ageMsMax: 60_000 };

const read = (path: string) => readFile(new URL(`../../../../${path}`, import.meta.url), "utf8");

describe("the list of risks", () => {
  const cleanup = suiteCleanup();
  const titles: string[] = [];
  let db: Database;
  let engine: StartedEngine;
  let operations: Operations;
  let namespace: string;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, {
      send: async (_channel, _id, { title }) => {
        titles.push(title);
        return [{ kind: "delivered" }];
      },
    });
  });
  const as = (caller: Partial<Caller>) =>
    engine.entrance.enterAs({ ...LOCAL_ADMINISTRATOR, ...caller }, namespace);
  beforeEach(async () => {
    namespace = randomUUID();
    await (await as({})).taskPut({ name: "idle" });
    operations = await as({});
  });
  const kinds = async (caller: Partial<Caller> = {}) =>
    (await (await as(caller)).riskList(SHARED)).map(({ kind }) => kind);

  async function aBlockedKey(code = "declined") {
    const tasks = [{ name: "pay", limits: [{ name: "order", key: "${input}", ordered: true }] }];
    const worker = await aPlayedWorker(engine, { namespace, tasks });
    await operations.submit([{ task: "pay", input: '"secret"' }]);
    const error = { code, message: "secret" };
    await worker.connection.outcomes([
      { ...refOf(await worker.job()), kind: "failed", error, durationMs: 1 },
    ]);
  }

  it("has a source, a row in the manual and a known alert for each kind", async () => {
    const sourced = engine.counting.risks.sources.flatMap((one) => one.kinds);
    const [manual, rules] = [
      await read("docs/troubleshooting.md"),
      await read("deploy/prometheus/baton.rules.yml"),
    ];
    const named = (rules.match(/(?<=kind[!=]~")[^"]+/g) ?? []).flatMap((list) => list.split("|"));

    assert.deepEqual(new Set([...sourced, "check_failed"]), new Set(RISK_KINDS));
    assert.deepEqual(
      RISK_KINDS.filter((kind) => !manual.includes(`\`${kind}\``)),
      [],
    );
    assert.deepEqual(
      named.filter((kind) => !(kind in RISKS)),
      [],
    );
  });

  it("leaves out a filling batch, a delay and jobs at a limit", async () => {
    const tasks = [
      { name: "batch", batch: { size: 10, waitMs: 3_600_000 } },
      { name: "limited", limits: [{ name: "one", count: 1 }] },
    ];
    const worker = await aPlayedWorker(engine, { namespace, tasks });
    await operations.submit([
      ...["batch", "limited", "limited"].map((task) => ({ task, input: "1" })),
      { task: "idle", input: "1", delayMs: 3_600_000 },
    ]);
    await worker.job();

    await db.query(sql`update baton.job set created_at = created_at - interval '30 minutes'`);

    assert.deepEqual(await kinds(), []);
  });

  it("names the wait reason of a job that has no worker, or whose workers are paused", async () => {
    await aPlayedWorker(engine, { namespace, name: "w", tasks: [{ name: "pay" }] });
    await operations.holdSet({ kind: "worker", name: "w" }, { reason: "deploying" });
    await until(() => [...engine.counting.workers.all()].some((one) => one.isPaused));
    await operations.submit(["idle", "pay"].map((task) => ({ task, input: "1" })));
    await db.query(sql`
      update baton.job set created_at = created_at - interval '30 minutes'
       where lane_id in (select id from baton.lane where namespace_id = (select id from baton.namespace where name = ${namespace}))`);

    const risks = await operations.riskList();

    const messageOf = (kind: string) =>
      risks.find((one) => one.kind === kind)?.subjects[0]?.message ?? "";
    assert.match(messageOf("worker_missing"), /No connected worker has the task "idle"/);
    assert.match(messageOf("queue_behind"), /for this task is paused/);
  });

  it("shows callers only their namespaces, tasks, kinds and payloads", async (t) => {
    const lost = { kind: "server_lost", subjects: ["a"] } as const;
    await aBlockedKey();
    await operations.submit([{ task: "idle", input: "1" }]);
    await operations.queuePause("other", undefined);
    await incidentNote(db, lost);
    t.after(() => incidentClear(db, lost));
    const ofJobs = ["key_blocked", "worker_missing", "jobs_dead"];
    const reader = { permissions: new Set(["jobs:read"] as const) };

    assert.ok((await kinds()).includes("server_lost"));
    assert.deepEqual(await kinds({ namespaces: new Set([namespace]) }), [...ofJobs, "paused"]);
    assert.deepEqual(await kinds({ tasks: new Set(["idle"]) }), ["worker_missing"]);
    assert.deepEqual(await kinds({ tasks: new Set(["pay"]) }), ["key_blocked", "jobs_dead"]);
    assert.deepEqual(await kinds(reader), ofJobs);
    assert.match(JSON.stringify(await operations.riskList()), /secret/);
    assert.doesNotMatch(JSON.stringify(await (await as(reader)).riskList()), /secret/);
  });

  it("leaves out a known error, but not the key that it blocks", async () => {
    await aBlockedKey();

    await operations.errorMark(
      (await operations.riskList()).at(-1)?.subjects[0]?.fingerprint ?? "",
      undefined,
    );

    assert.deepEqual(await kinds(), ["key_blocked"]);
  });

  for (const code of ["in_doubt", "invalid_result", "outcome_missing", "result_missing"])
    it(`offers no redrive without a check after ${code}`, async () => {
      await aBlockedKey(code);

      const repairs = (await operations.riskList()).flatMap(({ subjects }) =>
        subjects.flatMap((one) => one.repairs),
      );

      assert.deepEqual(
        repairs.map(({ summary }) => summary),
        ["Only if you have checked that it had no effect, run it again", "Go on without it"],
      );
    });

  it("groups a flood into one entry, which hides nothing of another namespace", async () => {
    await db.query(
      sql`insert into baton.incident (kind, namespace_id, subject) select 'attempt_lost', id, 'a' from baton.namespace where name = ${namespace}`,
    );
    const subjects = Array.from({ length: 1_500 }, (_, n) => `task-${n}`);

    await incidentNote(db, { kind: "attempt_lost", namespaceId: 1, subjects });

    const flood = await engine.operations.riskList();
    assert.deepEqual(
      flood.map((one) => [one.count, one.subjects.length]),
      [[1_000, 10]],
    );
    assert.deepEqual(await kinds(), ["attempt_lost"]);
  });

  it("names the kinds that fail or wait for a lock, and still has the others", async () => {
    const lock = sql`select pg_advisory_xact_lock(27)`;
    const reader = new RiskReader(db);
    reader.sources.push(
      { kinds: ["key_blocked"], find: (own) => own.query(lock) },
      { kinds: ["jobs_dead"], find: (own) => own.query(sql`select 1 / 0`) },
      {
        kinds: ["server_lost"],
        find: async () => [{ kind: "server_lost", namespace: null, name: "a" }],
      },
    );

    const found = await db.transaction((tx) =>
      tx.query(lock).then(() => reader.find(DEFAULT_SCOPE)),
    );

    assert.deepEqual(
      found.map(({ kind, name }) => `${kind} ${name}`),
      ["check_failed key_blocked", "check_failed jobs_dead", "server_lost a"],
    );
    const gauges = new Map(riskSamples(found).map(({ labels, value }) => [labels?.[0], value]));
    assert.deepEqual(
      ["check_failed", "jobs_dead", "runs_paused"].map((kind) => gauges.get(kind)),
      [2, undefined, 0],
    );
  });

  it("does not fail doctor for a lock that ends", async (t) => {
    const lock = sql`select pg_advisory_xact_lock(28)`;
    const { sources } = engine.counting.risks;
    const timedOut = Promise.withResolvers<void>();
    const source: RiskSource = {
      kinds: ["value_lost"],
      find: (own) =>
        own
          .query<Found>(lock)
          .then(() => [])
          .finally(timedOut.resolve),
    };
    t.after(() => sources.splice(sources.indexOf(source), 1));

    const { diagnosis } = await db.transaction(async (tx) => {
      await tx.query(lock);
      sources.unshift(source);
      const asked = { diagnosis: engine.operations.diagnose() };
      await timedOut.promise;
      return asked;
    });

    assert.ok((await diagnosis).risks.every(({ kind }) => kind !== "check_failed"));
  });

  it("fails doctor for a failed check, except that of dead jobs", () => {
    const findings = ["value_lost", "jobs_dead"].flatMap((name) =>
      riskFindings([{ kind: "check_failed", namespace, name }]),
    );

    assert.deepEqual(
      findings.map(({ severity }) => severity),
      ["error", "warning"],
    );
  });

  it("raises no alert of earlier rules for routine events", () => {
    const routine = [
      "jobs_dead",
      "worker_missing",
      "queue_behind",
      "schedule_failing",
      "retention_unknown",
      "check_failed",
    ] as const;
    const found = [...routine, "key_blocked" as const].map((kind) => ({
      kind,
      namespace,
      name: "jobs_dead",
    }));

    assert.deepEqual(
      workAtRiskSamples(found).filter(({ value }) => value > 0),
      [{ labels: ["key_blocked"], value: 1 }],
    );
  });

  it("is told to channels when a kind appears, gets another subject, and is known to be over", async (t) => {
    let found: readonly Found[] = [];
    t.mock.method(engine.counting.risks, "find", async () => found);
    const look = async (...now: Found[]) => {
      found = now;
      await tellRisksOnce(db, engine.counting.risks);
    };
    const key = (atMs: number): Found => ({
      kind: "key_blocked",
      namespace: "default",
      name: "a",
      since: new Date(atMs),
    });
    const told = () => titles.filter((title) => title.includes(RISKS.key_blocked.what));
    const open = async () =>
      (await groupOfRisks(db, 1)).find(({ subject }) => subject === "key_blocked");
    await engine.operations.channelApply({
      channels: [{ name: "chat", kind: "slack", url: "https://chat.invalid/hook" }],
      rules: [{ name: "r", events: ["work_at_risk"], channels: ["chat"], groupMs: 0, repeatMs: 0 }],
    });

    await look(key(1));
    await until(() => told().length > 0);
    await look(key(1));
    await look({ kind: "check_failed", namespace: "default", name: "key_blocked" });
    assert.equal((await open())?.total, 1);
    await look(key(2));
    await until(() => told().length > 1);
    await look();

    await until(() => told().some((title) => title.startsWith("Resolved")));
  });
});
