/** Plays the scenarios of wire-scenarios.yaml against the worker of each SDK. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { parse } from "yaml";

import { ServerMessage } from "../../packages/sdk/src/gen/baton/v1/worker.ts";
import { aLeasedJob, FakeServer, Mailbox } from "../../packages/sdk/test/fake-server.ts";
import type { FakeConnection } from "../../packages/sdk/test/fake-server.ts";
import { aStage } from "../stage.ts";
import { until, within } from "../until.ts";
import { aDirectory, aTasksWorker, skipOf, WORKERS } from "./tasks-process.ts";
import { lacksNginx } from "../a-nginx.ts";
import { aTunnelTo } from "./a-platform.ts";

type Data = ReturnType<typeof parse>;

const STEP_MS_MAX = 60_000;
export const SCENARIOS: Data[] = parse(
  readFileSync(path.join(import.meta.dirname, "wire-scenarios.yaml"), "utf8"),
);

export function describeScenario(scenario: Data): void {
  describe("a worker", { concurrency: true }, () => {
    for (const worker of WORKERS) {
      const { name, style } = worker;
      const skip = skipOf(worker, scenario.needs);
      it(`${name}: ${scenario.name}`, { skip }, (t) => play(t, style, scenario));
      if (["", "def", "go"].includes(style))
        it(`${name}, by a URL: ${scenario.name}`, { skip: skip || lacksNginx() }, (t) =>
          play(t, style, { ...scenario, isByUrl: true }),
        );
    }
  });
}

async function play(t: TestContext, style: string, scenario: Data): Promise<void> {
  const stage = aStage(t);
  const directory = aDirectory(stage);
  const renewals = new Mailbox<(leaseMs: number) => void>();
  const server = await FakeServer.start(t, {
    workers: {
      renewLease: (_call, answer) =>
        renewals.put((leaseMs) => answer(null, { leaseMs, hasOtherServers: true })),
    },
  });
  const address = scenario.isByUrl ? await aTunnelTo(stage, server.address) : server.address;
  const worker = aTasksWorker(stage, style, directory, { address, ...scenario.worker });
  const streams: FakeConnection[] = [];
  const stream = () => streams.at(-1) ?? assert.fail("no Hello yet");
  let isWelcomeDue = false;
  let grantedMs: number | null = null;

  const send = (message: Data) => {
    const [$case, value] = only(message);
    const whole = ServerMessage.fromPartial({ message: { $case, value } });
    stream().send(whole.message ?? assert.fail($case));
  };
  const hello = async (expected: Data) => {
    streams.push(await server.connection());
    const told = await stream().next("hello");
    const held = told.held.map((one) => ({ ...one, isRunning: one.runningMs !== undefined }));
    assertHas({ ...told, held }, expected);
    isWelcomeDue = true;
  };
  const unacknowledged = async (expected: Data[]) => {
    const { messages } = await stream().outcomes(expected.length);
    const all = messages.flatMap(({ sequence, outcomes }) =>
      outcomes.map((outcome) => ({ ...outcome, sequence })),
    );
    assertHas(
      all.toSorted((a, b) => a.jobId.localeCompare(b.jobId)),
      expected,
    );
    return messages;
  };
  const steps: Record<string, (given: Data) => unknown> = {
    hello,
    send,
    unacknowledged,
    async welcome({ leaseMs = 600_000, ...fields }) {
      if (!isWelcomeDue) await hello({});
      [isWelcomeDue, grantedMs] = [false, leaseMs];
      stream().answerHeartbeats(() => grantedMs);
      const limits = {
        heartbeatIntervalMs: 150_000,
        messageBytesMax: 4 * 1024 * 1024,
        payloadBytesMax: 1024 * 1024,
      };
      send({ welcome: { leaseMs, ...limits, ...fields } });
    },
    grant: (leaseMs) => (grantedMs = leaseMs),
    async renewal(leaseMs) {
      const answer = await renewals.take();
      if (leaseMs !== null) answer(leaseMs);
    },
    async queue(ms) {
      stream().sendHeaders();
      await sleep(ms);
    },
    jobs: (jobs: Data[]) => stream().jobs(...jobs.map(leased)),
    stop: (order) => stream().stop({ attempt: 1, graceMs: 600_000, message: "stop", ...order }),
    async outcomes(expected) {
      for (const { sequence } of await unacknowledged(expected)) stream().ack(sequence);
    },
    next: async (message) => assertHas(await stream().next(only(message)[0]), only(message)[1]),
    async before(message) {
      const [kind, expected] = only(message);
      const { received } = stream();
      const earlier = received.slice(0, received.indexOf("outcomes")).filter((one) => one === kind);
      const values = await Promise.all(earlier.map(() => stream().next(kind)));
      assertHas(values.at(-1), expected);
    },
    async append([expected, ack]) {
      const { appends } = await stream().next("streamAppends");
      assertHas(appends, [expected]);
      assert.equal(stream().waiting("outcomes"), 0);
      send({ streamAcks: { acks: [{ writer: appends[0]?.writer, ...ack }] } });
    },
    cut: () => stream().close(),
    refuse: ({ status, code }) => stream().refuse(status, { code, message: code }),
    started: (line) => until(line, STEP_MS_MAX, () => worker.starts.includes(line) || undefined),
    release: (jobId) => writeFileSync(path.join(directory, jobId), ""),
    signal: worker.signalGroup,
    async suspend(ms) {
      worker.signalGroup("SIGSTOP");
      await sleep(ms);
      worker.signalGroup("SIGCONT");
    },
    async repeat([count, some]) {
      for (const step of Array.from({ length: count }, () => some).flat()) {
        const [name, given] = only(step);
        const done = (steps[name] ?? assert.fail(`unknown step ${name}`))(given);
        await within(STEP_MS_MAX, JSON.stringify(step), Promise.resolve(done));
      }
    },
  };

  await steps["repeat"]?.([1, scenario.steps]);
  if (scenario.exitCode === undefined) send({ drain: {} });

  assert.equal(await within(STEP_MS_MAX, "the exit", worker.closed), scenario.exitCode ?? 0);
  assert.deepEqual(worker.starts.toSorted(), scenario.starts);
  assert.ok(streams.every((one) => one.waiting("outcomes") === 0));
}

function leased({ input = {}, text = JSON.stringify(input), ...fields }: Data) {
  return aLeasedJob({ task: "act", input: Buffer.from(text), ...fields });
}

function only(pair: object): [Data, Data] {
  return Object.entries(pair)[0] ?? assert.fail("an empty step");
}

/** Objects may have further members, and bytes are JSON. */
function assertHas(actual: unknown, expected: unknown): void {
  const part = (value: Data, like: Data): unknown => {
    if (Buffer.isBuffer(value)) return JSON.parse(String(value));
    if (!(value instanceof Object && like instanceof Object)) return value;
    if (Array.isArray(value)) return value.map((item, index) => part(item, like[index]));
    return Object.fromEntries(Object.keys(like).map((key) => [key, part(value[key], like[key])]));
  };
  assert.deepEqual(part(actual, expected), expected);
}
