/** What on-call reads about runs: steps, activities, search hits and error groups. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, RateLimited, RetryAfter, task, type WorkflowContext } from "@baton/sdk";
import { z } from "zod";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

type Code = (ctx: WorkflowContext<unknown>) => unknown;

const LARGE = { text: "x".repeat(120_000) };
const QUICKLY = { maxAttempts: 3, retry: { baseMs: 1 } };
const fail = (error: Error) => (): never => {
  throw error;
};

describe("runs on call", () => {
  const baton = new TestedBaton({ BATON_VALUE_BYTES_MAX: "2097152" });
  const tasks = [
    task({ name: "same", run: (input: unknown) => input }),
    task({ name: "decline", ...QUICKLY, run: fail(new Error("declined")) }),
  ];
  const aFunction = (name: string, code: Code) =>
    durable({ name, run: async (_input: unknown, ctx) => code(ctx) });
  const start = async (name: string, code: Code, input: unknown = null) => {
    const made = aFunction(name, code);
    await baton.worker({ tasks, workflows: [made] });
    return baton.client.runs.start(made, input);
  };
  const ended = async (name: string, code: Code, input?: unknown) =>
    baton.client.runs.wait((await start(name, code, input)).id);
  const rest = (path: string, body?: object) =>
    fetch(`http://127.0.0.1:${baton.server.httpPort}/api/v1/${path}`, {
      headers: { "content-type": "application/json" },
      ...(body && { method: "POST", body: JSON.stringify(body) }),
    });
  const groupsOf = async (id: string) => {
    const { groups } = await baton.client.errors();
    return groups.filter(({ runId }) => runId === id).map((one) => one.workflow ?? one.task);
  };

  it("names the code of an error once in its stack", async () => {
    const errors = [
      new TypeError("no"),
      new Fatal("no", { code: "declined", cause: new Error("inner") }),
      Object.assign(new RangeError("no"), { code: "E_RANGE" }),
    ];
    for (const [index, error] of errors.entries()) {
      const inStep = await ended(`in-${index}`, (ctx) => ctx.step("a", fail(error), QUICKLY));
      const outside = await ended(`out-${index}`, fail(error));
      for (const run of [inStep, outside])
        assert.equal(run.error?.stack?.match(/^ {2}code: /gm)?.length, 1, run.error?.stack);
    }
  });

  it("shows each attempt of a step with its stack, also after a retry", async () => {
    const errors = [new RateLimited(1), new Error("a"), new Error("b"), new TypeError("c")];
    const pay = (): number => {
      const error = errors.shift();
      if (error !== undefined) throw error;
      return 7;
    };
    const { id } = await ended("tries", (ctx) => ctx.step('pay "a/b"', pay, QUICKLY));
    const failed = await baton.client.runs.step(id, 'pay "a/b"');
    await baton.client.runs.retry(id);
    await baton.client.runs.wait(id);

    const { attempts, output, error } = await baton.client.runs.step(id, 'pay "a/b"');

    assert.match(failed.error?.stack ?? "", /^TypeError: c\n.*runs-on-call\.ci\.test\.ts:\d+/);
    assert.deepEqual(
      attempts.map((one) => `${one.outcome} ${one.error?.message ?? "-"}`),
      ["snoozed -", "retry a", "retry b", "failed c", "succeeded -"],
    );
    assert.deepEqual([output, error], [7, undefined]);
    await assert.rejects(baton.client.runs.step(id, "pay"), { code: "step_not_found" });
  });

  it("gives large results of functions and graphs on demand", async () => {
    const { runs } = baton.client;
    const run = await ended("large", (ctx) => ctx.step("tool", () => LARGE));
    const steps = {
      signal: { wait: { signal: "go" } },
      job: { task: "same", input: "${signal.output}" },
      child: { workflow: "large" },
      last: { task: "decline", needs: ["job", "child"] },
    };
    const { id } = await runs.start({ definition: { name: "graph", steps } });
    await runs.signal(id, { name: "go", payload: LARGE });
    const graph = await runs.wait(id);

    assert.deepEqual([run.steps[1]?.outputBytes, graph.steps[0]?.outputBytes], [120_011, 120_011]);
    assert.partialDeepStrictEqual(await (await rest(`runs/${run.id}/steps/tool`)).json(), {
      output: LARGE,
    });
    for (const name of ["signal", "job", "child"])
      assert.deepEqual((await runs.step(id, name)).output, LARGE, name);
    const { attempts, error } = await runs.step(id, "last");
    assert.equal(attempts.length, 3);
    assert.match(error?.stack ?? "", /runs-on-call/);
  });

  it("finds the run before its steps, and not the jobs of its function", async () => {
    const code: Code = async (ctx) => [
      await ctx.call("a", "same", 884_711),
      await ctx.sleep("nap", 5),
    ];
    const { steps } = await ended("found", code, { orderId: 884_711 });
    const names = async (query: string) =>
      (await baton.client.search(query, { searchMs: 3_000 })).items.map(({ name }) => name);

    assert.deepEqual(await names("884711"), ["found", "same"]);
    assert.deepEqual(await names(steps[0]?.jobId ?? ""), ["function:found"]);
  });

  it("finds runs by the results of their steps", async () => {
    const { runs } = baton.client;
    const { id } = await start("results", async (ctx) => {
      await ctx.step("charge", () => ({ ...LARGE, chargeId: "ch_Zebra" }));
      await ctx.waitFor("go");
    });
    await baton.suspendedAt(id, "signal:go");
    const steps = { small: { wait: { signal: "a" } }, large: { wait: { signal: "b" } } };
    const graph = await runs.start({ definition: { name: "signals", steps, output: 1 } });
    await runs.signal(graph.id, { name: "a", payload: "okapi" });
    await runs.signal(graph.id, { name: "b", payload: [LARGE, "tapir"] });
    const hits = async (query: string) =>
      (await baton.client.search(query)).items.map((hit) => `${hit.id} ${hit.field} ${hit.step}`);

    assert.deepEqual(await hits("ch_zebra"), [`${id} stepResult charge`]);
    assert.deepEqual(await hits("result.chargeId=ch_Zebra"), [`${id} stepResult charge`]);
    assert.deepEqual(await hits("input.chargeId=ch_Zebra"), []);
    assert.deepEqual(await hits("okapi"), [`${graph.id} stepResult small`]);
    assert.deepEqual(await hits("tapir"), [`${graph.id} stepResult large`]);
  });

  it("has one error group for each cause", async () => {
    const call: Code = (ctx) => ctx.call("a", "decline", null);
    await baton.client.workflows.put({
      name: "ends",
      steps: { end: { end: { state: "failed" } } },
    });
    const cases: Record<string, [Code, string[]]> = {
      step: [(ctx) => ctx.step("a", fail(new Fatal("no", { code: "rejected" }))), ["step"]],
      call: [call, ["decline"]],
      parent: [(ctx) => ctx.call("a", aFunction("call", call), null), []],
      jobless: [(ctx) => ctx.call("a", { workflow: "ends" }, null), ["jobless"]],
      wraps: [
        (ctx) =>
          ctx.call("a", "decline", null).catch((cause) => fail(new Error("no", { cause }))()),
        ["decline"],
      ],
      bug: [
        (ctx) => ctx.call("a", "decline", null).catch(fail(new Error("no"))),
        ["decline", "bug"],
      ],
    };
    for (const [name, [code, groups]] of Object.entries(cases))
      assert.deepEqual(await groupsOf((await ended(name, code)).id), groups, name);
  });

  for (const [verb, state] of [
    ["approve", "succeeded"],
    ["reject", "failed"],
  ] as const) {
    it(`lets REST ${verb} a step, which makes no error group`, async () => {
      const { id } = await start(verb, (ctx) => ctx.approval("review"));
      await baton.suspendedAt(id, "review");
      const path = `runs/${id}/steps/review/${verb}`;

      assert.equal((await rest(path, { execution: 99 })).status, 409);
      assert.equal((await rest(path, { isApproved: false })).status, 400);
      assert.equal((await rest(path, { comment: "seen" })).status, 204);

      const run = await baton.client.runs.wait(id);
      assert.deepEqual([run.state, run.steps[1]?.decision?.comment], [state, "seen"]);
      assert.deepEqual(await groupsOf(id), []);
    });
  }

  it("counts, lists and changes runs by their activity", async () => {
    const { runs, workflows } = baton.client;
    const [wait, work] = [{ wait: { signal: "go" } }, { task: "unserved" }];
    await workflows.put({ name: "waits", steps: { wait } });
    await workflows.put({ name: "works", steps: { work } });
    const begin = async (child: string) => {
      const definition = { name: "mixed", steps: { a: { workflow: child } }, finally: { work } };
      return (await runs.start({ definition })).id;
    };
    const ids = {
      active: await begin("works"),
      waiting: await begin("waits"),
      paused: await begin("waits"),
      stopping: await begin("waits"),
    };
    await runs.pause(ids.paused);
    await runs.cancel(ids.stopping);

    const { counts, activities } = await runs.count({ workflow: "mixed" });

    assert.equal(counts?.running, 4);
    assert.deepEqual(activities, { active: 1, waiting: 1, paused: 1, stopping: 1 });
    for (const activity of ["active", "waiting", "paused", "stopping"] as const) {
      const listed = await Array.fromAsync(runs.list({ workflow: "mixed", activity }));
      assert.deepEqual(
        listed.map((run) => [run.id, run.state, run.activity]),
        [[ids[activity], "running", activity]],
      );
    }
    assert.equal((await runs.changeMany("resume", { activity: "paused" })).length, 1);
    assert.equal((await rest("runs?activity=asleep")).status, 400);
    await assert.rejects(runs.count({ activity: "asleep" as never }), { code: "invalid_argument" });
  });

  it("lets a run go on with its input under a stricter schema", async () => {
    const { runs } = baton.client;
    const version = (input: z.ZodType) =>
      durable({ name: "deployed", input, run: (_input, ctx) => ctx.waitFor("go") });
    const first = await baton.worker({ workflows: [version(z.object({}))] });
    const run = await runs.start(version(z.object({})), {});
    await baton.suspendedAt(run.id, "signal:go");
    await first.drain();

    await baton.worker({ workflows: [version(z.object({ a: z.string() }))] });
    await runs.signal(run.id, { name: "go", payload: 1 });

    assert.equal(await run.result(), 1);
  });

  it("reads, watches and cancels a run by its handle", async () => {
    const run = await start("handled", async (ctx) => {
      await ctx.step("say", ({ log }) => log.info("hello"));
      await ctx.waitFor("go");
    });
    await baton.suspendedAt(run.id, "signal:go");

    assert.equal((await run.get()).activity, "waiting");
    await run.cancel("enough");

    const last = (await Array.fromAsync(run.watch())).at(-1);
    assert.deepEqual([last?.state, last?.activity], ["cancelled", undefined]);
    await until(async () => (await Array.fromAsync(run.logs()))[0]?.message === "hello");
  });

  it("refuses a rate in the limit of a run", async () => {
    const limit = { key: "k", count: 1, rate: 5 };
    const definition = { name: "limited", steps: { a: { pass: 1 } } };

    const starting = async () => baton.client.runs.start({ definition }, null, { limit });

    await assert.rejects(starting, /unknown option "rate"/);
  });

  it("names RateLimited when RetryAfter has used up the attempts of a step", async () => {
    const run = await ended("throttled", (ctx) => ctx.step("a", fail(new RetryAfter(1)), QUICKLY));

    assert.match(run.error?.message ?? "", /retry after 1 ms.*throw RateLimited/);
  });

  it("names the same size and limit for the result of a function as for a step", async () => {
    const { error } = await ended("huge", () => "x".repeat(2_100_000));

    assert.match(error?.message ?? "", /is 2100002 bytes of JSON, the server takes 2097152;/);
  });
});
