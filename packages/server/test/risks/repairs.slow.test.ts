/** Every command that Baton prints works as it is printed, in a namespace other than the default. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";

import { present } from "../engine/a-job.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aPlace, type Place } from "./a-place.ts";
import { shellWords } from "./shell-words.ts";
import { aTask, ODD, ODD_NAME } from "./trouble.ts";
import { BLOCKED_KEY, MISSING_VERSION, TROUBLES, UNRESOLVED_STEP } from "./troubles.ts";

const commandsIn = (output: string): readonly string[] => output.match(/(?<=→ ).*/g) ?? [];

describe("the list of risks", () => {
  const baton = new TestedBaton();

  for (const [kind, troubles] of Object.entries(TROUBLES))
    for (const [number, { commands, cause }] of troubles.entries())
      for (const [index, how] of (commands.length > 0 ? commands : ["its remedy"]).entries())
        it(`has ${kind} (${number + 1}) until ${how}`, async (t) => {
          const place = await aPlace(baton, t);
          const { fix, ...fields } = await cause(place);
          const entry = async (client = place.client) =>
            (await client.risks()).find((one) => one.kind === kind);
          const subject = async () =>
            (await entry())?.subjects.find((one) =>
              Object.entries(fields).every(([name, value]) => Reflect.get(one, name) === value),
            );
          await until(async () => (await subject()) !== undefined);

          const { namespace, severity, repairs: bulk } = present(await entry());
          const repairs = bulk.length > 0 ? bulk : present(await subject()).repairs;
          const { stdout } = await place.shell("baton doctor");
          assert.deepEqual(
            repairs.map(({ words }) => commands.find((one) => words.join(" ").startsWith(one))),
            commands,
          );
          assert.equal(
            stdout.includes(`- ${present(await subject()).name}`) || severity === "notice",
            true,
            stdout,
          );
          assert.equal(
            (await entry(baton.client)) !== undefined,
            namespace === undefined || kind === "check_failed",
          );

          await fix?.();
          for (const { command, words } of repairs.slice(index, index + 1)) {
            assert.equal(commandsIn(stdout).includes(command), severity !== "notice");
            assert.deepEqual(await shellWords(command), words);
            await place.run(command);
          }

          await until(async () => (await entry()) === undefined);
        });

  it("has each failed run once, where its failure began, and no rejection", async (t) => {
    const { client, deploy } = await aPlace(baton, t);
    const fail = () => Promise.reject(new Fatal("no"));
    await deploy({
      tasks: [task({ name: "dies", run: fail })],
      workflows: [
        durable({ name: "throws", run: fail }),
        durable({ name: "waits", timeoutMs: 1_000, run: (_input: null, ctx) => ctx.waitFor("go") }),
      ],
    });
    await client.workflows.put({ name: "parent", steps: { a: { workflow: "waits" } } });
    await client.workflows.put({ name: "dead", steps: { a: { task: "dies" } } });
    await client.workflows.put({ name: "asks", steps: { a: { approval: {} } } });
    const start = async (name: string) => (await client.runs.start(name, null)).id;
    const asking = await start("asks");
    await client.runs.approve(asking, "a", { isApproved: false });

    for (const id of [asking, ...(await Promise.all(["throws", "parent", "dead"].map(start)))])
      assert.equal((await client.runs.wait(id)).state, "failed");

    const listed = (await client.risks()).flatMap(({ kind, subjects }) =>
      subjects.map((one) => `${kind} ${one.workflow ?? one.task}`),
    );
    assert.deepEqual(listed.toSorted(), [
      "jobs_dead dies",
      "jobs_dead throws",
      "runs_failed waits",
    ]);
  });
});

/** @returns the job or run to explain */
const EXPLAINED: Readonly<Record<string, (place: Place) => Promise<string | undefined>>> = {
  "Steps are unresolved": async (place) => (await UNRESOLVED_STEP.cause(place)).runId,
  "pinned to the code version": async (place) => {
    await MISSING_VERSION.cause(place);
    return (await Array.fromAsync(place.client.runs.list()))[0]?.id;
  },
  "It blocks a key": aDeadBlocker,
  "the dead job": async (place) => {
    await aDeadBlocker(place);
    return (await place.client.enqueue("pay", ODD)).id;
  },
  "is paused": async ({ client, deploy }) => {
    await deploy({ tasks: [aTask(ODD_NAME)] });
    await client.holds.pause("task", ODD_NAME);
    return (await client.enqueue(ODD_NAME, 1)).id;
  },
  "awaiting approval": async ({ client }) => {
    await client.workflows.put({ name: "w", steps: { ask: { approval: {} } } });
    return (await client.runs.start("w", null)).id;
  },
  "waits for the signal": async ({ client }) => {
    await client.workflows.put({ name: "w", steps: { one: { wait: { signal: "go" } } } });
    return (await client.runs.start("w", null)).id;
  },
};

async function aDeadBlocker(place: Place): Promise<string> {
  const { jobId = "", fix } = await BLOCKED_KEY.cause(place);
  await until(async () => (await place.client.getJob(jobId)).state === "dead");
  fix?.();
  return jobId;
}

describe("baton explain", () => {
  const baton = new TestedBaton();

  for (const [words, cause] of Object.entries(EXPLAINED))
    it(`says "${words}" until its command is run`, async (t) => {
      const place = await aPlace(baton, t);
      const id = await cause(place);
      const explain = () => place.run(`baton explain ${id} --namespace ${place.namespace}`);
      await until(async () => (await explain()).includes(words));

      await place.run(commandsIn(await explain())[0]);

      await until(async () => !(await explain()).includes(words));
    });

  it("does not tell the job behind one in doubt to repeat it", async (t) => {
    const { client, deploy, run } = await aPlace(baton, t);
    const limits = [{ key: "${input}", ordered: true }];
    await deploy({
      tasks: [
        task({
          name: "pay",
          idempotent: false,
          limits,
          run: (_input: unknown) => Promise.reject(new Error("reset")),
        }),
      ],
    });
    await assert.rejects((await client.enqueue("pay", "k")).result());

    const { holds } = await client.explain("job", (await client.enqueue("pay", "k")).id);

    assert.match(await run(holds[0]?.command), /First check that it had none/);
  });

  it("raises a limit without losing the rest of it", async (t) => {
    const { client, deploy, run } = await aPlace(baton, t);
    const end = Promise.withResolvers<null>();
    t.after(() => end.resolve(null));
    await deploy({ tasks: [task({ name: "a", run: (_input: unknown) => end.promise })] });
    const limit = {
      name: "l",
      task: "a",
      key: "${input}",
      rate: { count: 900, perMs: 1_000, burst: 9 },
    };
    await client.limits.set({ ...limit, count: 1 });
    await client.enqueue("a", "k");
    const { id } = await client.enqueue("a", "k");
    const hold = async () =>
      (await client.explain("job", id)).holds.find(({ kind }) => kind === "limit_reached");
    await until(async () => (await hold()) !== undefined);

    await run((await hold())?.command?.replace("<count>", "2"));

    assert.partialDeepStrictEqual(await client.limits.list(), [{ ...limit, count: 2 }]);
    await until(async () => (await hold()) === undefined);
  });
});

describe("the command in a message", () => {
  const baton = new TestedBaton();
  const commandOf = (text = "") => /baton (?:runs|app-events) .*$/m.exec(text)?.[0];

  it("lets a run go on that a retry has led past an effect", async (t) => {
    const { client, deploy, run } = await aPlace(baton, t);
    const version = (step: string, charge: () => unknown) =>
      durable({
        name: "pay",
        run: (_input: null, ctx) => ctx.step(step, charge, { idempotent: true, maxAttempts: 1 }),
      });
    const first = await deploy({
      workflows: [version(ODD_NAME, () => Promise.reject(new Error("reset")))],
    });
    const { id } = await client.runs.start("pay", null);
    await client.runs.wait(id);
    await first.drain();
    await deploy({ workflows: [version("invoice", () => null)] });
    await client.runs.retry(id);
    const reason = async () => (await client.runs.get(id)).pause?.reason;
    await until(async () => (await reason()) !== undefined);

    await run(commandOf(await reason()));

    assert.equal((await client.runs.wait(id)).state, "succeeded");
  });

  it("gives up the event that keeps a run from its retry", async (t) => {
    const { client, deploy, run } = await aPlace(baton, t);
    const pay = durable({
      name: "pay",
      cancelOn: { event: "stop", key: "${payload}", runKey: "${input}" },
      run: (_input: string, ctx) => ctx.step("charge", () => Promise.reject(new Fatal("declined"))),
    });
    await deploy({ workflows: [pay] });
    const { id } = await client.runs.start(pay, "a");
    await client.runs.wait(id);
    await client.emit("stop", "a", { id: ODD });

    await run(commandOf(await client.runs.retry(id).then(() => "", String)));

    await client.runs.retry(id);
  });
});
