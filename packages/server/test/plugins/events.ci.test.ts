/** Listeners, sources and channels of plugins. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { channelKind, definePlugin, Fatal, type BatonEvent, type Extensions } from "@baton/sdk";
import { z } from "zod";

import { quarantineList } from "../../src/engine/background/store/quarantine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { anEngineWith, type Beside } from "./a-plugin.ts";

const never = () => new Promise<never>(() => undefined);

async function start(t: TestContext, extensions: Extensions, beside?: Beside) {
  const cleanup = beside?.cleanup ?? testCleanup(t);
  const plugin = definePlugin({ name: "p", timeoutMs: 300, setup: () => extensions });
  const engine = await anEngineWith(beside?.db ?? (await aDatabase(cleanup)), cleanup, plugin);
  await engine.operations.taskPut({ name: "pay" });
  const submit = async (count: number) => {
    const specs = Array.from({ length: count }, () => ({ task: "pay", input: "1" }));
    return (await engine.operations.submit(specs)).map(({ jobId }) => jobId);
  };
  return { ...engine, submit };
}

describe("a listener", () => {
  const faults = {
    throws: () => assert.fail("boom"),
    hangs: never,
    refuses: () => Promise.reject(new Fatal("no")),
  };
  for (const [what, fault] of Object.entries(faults)) {
    for (const method of ["handle", "handleMany"]) {
      it(`whose ${method} ${what} for one event gets all others in order, and holds up no other`, async (t) => {
        const bad = Promise.withResolvers<string | undefined>();
        const [seen, all]: [unknown[], unknown[]] = [[], []];
        const handle = async (given: BatonEvent | readonly BatonEvent[]) => {
          const ids = [given].flat().map(({ jobId }) => jobId);
          return ids.includes(await bad.promise) ? fault() : seen.push(...ids);
        };
        const listeners = {
          picky: { events: ["job_queued"], maxAttempts: 2, [method]: handle },
          other: { handle: ({ jobId }: BatonEvent) => all.push(jobId) },
        };
        const { submit, db } = await start(t, { listeners });

        const ids = await submit(4);
        bad.resolve(ids[1]);
        await until(() => seen.length === 3 && all.length === 4);

        assert.deepEqual([seen, all], [ids.toSpliced(1, 1), ids]);
        const aside = await quarantineList(db);
        assert.deepEqual(
          aside.map(({ loop, content }) => [loop, JSON.parse(content ?? "").jobId]),
          [["p_picky", ids[1]]],
        );
      });
    }
  }

  it("loses no event in an outage with maxAttempts Infinity, and continues on another server", async (t) => {
    const seen: unknown[] = [];
    let failureCount = 0;
    const listener = (isDown: () => boolean) => ({
      maxAttempts: Infinity,
      handle: ({ jobId }: BatonEvent) =>
        isDown() ? assert.fail(`down ${(failureCount += 1)}`) : seen.push(jobId),
    });
    const first = await start(t, { listeners: { out: listener(() => seen.length === 1) } });
    const ids = [...(await first.submit(1)), ...(await first.submit(2))];
    await until(() => failureCount >= 2);

    await first.stop();
    await start(t, { listeners: { out: listener(() => false) } }, first);
    await until(() => seen.length >= 3);

    assert.deepEqual(seen, ids);
    assert.deepEqual(await quarantineList(first.db), []);
  });
});

describe("a source", () => {
  it("makes one job, run and signal of a message that comes again, also after it has hung and thrown", async (t) => {
    let isReady = false;
    const answers: string[] = [];
    let pollCount = 0;
    const { operations, log } = await start(t, {
      sources: {
        inbox: {
          poll: async ({ enqueue, startRun, signalRun, isRefusal }) => {
            if (!isReady) return 10;
            pollCount += 1;
            if (pollCount === 1) return never();
            if (pollCount === 2) assert.fail("boom");
            const jobId = await enqueue({ task: "pay", input: 7, tags: ["in"] }, { key: "m1" });
            await assert.rejects(enqueue({ task: "pay", input: 8 }, { key: "m1" }), isRefusal);
            const runId = await startRun("flow", {}, { key: "m2" });
            await signalRun({ runId, name: "paid", payload: 1 }, { key: "m3" });
            return answers.push(`${jobId} ${runId}`) < 2 ? 0 : 60_000;
          },
        },
      },
    });
    await operations.workflowPut({ name: "flow", steps: { a: { wait: { signal: "paid" } } } });

    isReady = true;
    await until(() => answers.length >= 2);

    assert.equal(answers[0], answers[1]);
    assert.equal((await operations.jobList({ filter: {} })).items.length, 1);
    assert.equal((await operations.runGet(answers[0]?.split(" ")[1] ?? "")).state, "succeeded");
    assert.match(log.join(), /source inbox: no answer within 300 ms.*source inbox: boom/s);
  });
});

describe("a kind of channel", () => {
  const TOKEN = "tk-0123456789";
  const pager = (send: (fields: { team: string; token: string }) => void | Promise<void>) => ({
    channels: {
      pager: channelKind({
        fields: z.object({ team: z.string().default("ops"), token: z.string().min(8) }),
        secretFields: ["token"],
        send: ({ fields }) => send(fields),
      }),
    },
  });
  const only = (fields: object) => ({
    channels: [{ name: "c", kind: "pager", ...fields }],
    rules: [],
  });

  it("checks its fields, hides and keeps its secrets, and gets the messages of a rule", async (t) => {
    const sent: unknown[] = [];
    const { operations, submit } = await start(
      t,
      pager((fields) => void sent.push(fields)),
    );
    await assert.rejects(
      operations.channelApply(only({ token: "short" })),
      /channels\[0\].token is invalid/,
    );
    await assert.rejects(
      operations.channelApply(only({ token: TOKEN, taem: "a" })),
      /taem: unknown key/,
    );
    await operations.channelApply(only({ token: TOKEN }));
    await assert.rejects(
      operations.channelApply(only({ team: "elsewhere" })),
      /channels\[0\].token/,
    );
    const rules = [{ name: "r", events: ["job_cancelled"], channels: ["c"], groupMs: 0 }];

    const { channels } = await operations.channelApply({ ...only({}), rules });
    await operations.cancel((await submit(1))[0] ?? "", undefined);
    await until(() => sent.length === 1);

    assert.deepEqual(channels, [{ name: "c", kind: "pager" }]);
    assert.deepEqual(sent, [{ team: "ops", token: TOKEN }]);
  });

  for (const [what, returned] of Object.entries({
    "without a list": { kind: "failed", error: "no credit" },
    "of an invalid recipient": [{ kind: "failed", error: "no credit", recipient: 7 }],
    "beside an invalid result": [null, { kind: "failed", error: "no credit" }],
  })) {
    it(`fails its delivery when it returns a failure ${what}`, async (t) => {
      const send: () => void = () => returned;
      const { operations } = await start(t, pager(send));
      await operations.channelApply(only({ token: TOKEN }));

      const { error } = await operations.channelTest("c");

      assert.match(error ?? "", /no credit/);
    });
  }

  it("fails its own delivery when it throws, hangs or is gone, without its secret", async (t) => {
    const first = await start(
      t,
      pager(({ team, token }) => (team === "slow" ? never() : assert.fail(`bad ${token}`))),
    );
    const errorOf = async ({ operations } = first) => (await operations.channelTest("c")).error;

    await first.operations.channelApply(only({ token: TOKEN }));
    assert.equal(await errorOf(), 'Plugin "p", channel pager: bad [redacted]');
    await first.operations.channelApply(only({ token: TOKEN, team: "slow" }));
    assert.match((await errorOf()) ?? "", /no answer within 300 ms/);
    const without = await start(t, {}, first);
    assert.match(
      (await errorOf(without)) ?? "",
      /No plugin of this server adds channels of the kind pager/,
    );
    assert.deepEqual((await without.operations.channelList()).channels, [
      { name: "c", kind: "pager", team: "slow" },
    ]);
  });
});
