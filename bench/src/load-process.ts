/**
 * A load generator: `load-process.ts <system or door> <target>`. Commands:
 *
 * - bulk {jobs, jobsPerCall, callsAtOnce, bytes, lanes, keys}: submits jobs in calls of many.
 * - singles {jobs or seconds, concurrency, perSecond, sleepMs, slowEvery, slowMs, feature}: submits jobs with one awaited call each.
 * - features: tells the numbers of those that its system offers.
 * - pace {perSecond, seconds}: submits at a steady rate, whatever the answers do.
 * - flood {jobsPerCall, callsAtOnce, backlog} until `calm`: keeps so many jobs unfinished; `ran {count}` tells it of progress.
 */
import { setImmediate, setTimeout as sleep } from "node:timers/promises";

import { nowUs } from "./clock.ts";
import { FEATURES, KEY_COUNT, LINES } from "./features/feature.ts";
import { endWithParent, serve, type Lists, type Numbers } from "./messages.ts";
import { systemOf } from "./systems/all.ts";
import { openDoor } from "./systems/baton-doors.ts";
import type { Client, JobInput } from "./systems/system.ts";

endWithParent();
const [name = "", target = ""] = process.argv.slice(2);
const client = openDoor(name, target) ?? (await systemOf(name).openClient(target));

const features: NonNullable<Client["features"]> = {
  plain: (input) => client.submit(input),
  "8 KiB": (input) => client.submit({ lines: LINES, ...input }),
  ...client.features,
};

const flood = { isOn: false, ranCount: 0, ended: Promise.resolve() };

serve(async (command, numbers): Promise<Lists> => {
  switch (command) {
    case "bulk":
      return timed(() => bulk(numbers));
    case "singles":
      return singles(numbers);
    case "features":
      return new Map([
        [
          "features",
          Float64Array.from(FEATURES.flatMap((one, index) => (one in features ? index : []))),
        ],
      ]);
    case "pace":
      return pace(numbers);
    case "flood":
      flood.isOn = true;
      flood.ranCount = 0;
      flood.ended = runFlood(numbers);
      flood.ended.catch(() => undefined);
      return new Map();
    case "ran":
      flood.ranCount = numbers["count"] ?? 0;
      return new Map();
    case "calm":
      flood.isOn = false;
      await flood.ended;
      return new Map();
    case "stop":
      await client.close();
      process.exit(0);
  }
  throw new Error(`There is no command ${command}.`);
});
process.send?.({ ready: true });

async function timed(work: () => Promise<void>): Promise<Lists> {
  const startUs = nowUs();
  await work();
  return new Map([["seconds", Float64Array.of((nowUs() - startUs) / 1e6)]]);
}

async function bulk(numbers: Numbers): Promise<void> {
  const { jobs = 0, jobsPerCall = 1, callsAtOnce = 1, bytes = 0, lanes = 0, keys = 0 } = numbers;
  const pad = bytes === 0 ? undefined : "x".repeat(bytes);
  let next = 0;
  await atOnce(callsAtOnce, async () => {
    while (next < jobs) {
      const first = next;
      next = Math.min(jobs, first + jobsPerCall);
      await client.submitMany(
        Array.from({ length: next - first }, (_, index): JobInput => {
          if (lanes > 0) return { lane: (first + index) % lanes };
          if (keys > 0) return { key: (first + index) % keys };
          return pad === undefined ? {} : { pad };
        }),
      );
    }
  });
}

async function singles(numbers: Numbers): Promise<Lists> {
  const { jobs = Infinity, seconds = Infinity, concurrency = 1, perSecond = 0 } = numbers;
  const { sleepMs = 0, slowEvery = 0, slowMs = 0, feature = -1 } = numbers;
  const row = FEATURES[feature];
  const submitWith = row && features[row];
  const calledUs: number[] = [];
  const startUs = nowUs();
  const lists = await timed(() =>
    atOnce(concurrency, async () => {
      while (calledUs.length < jobs && nowUs() - startUs < seconds * 1e6) {
        const n = calledUs.push(nowUs()) - 1;
        const isSlow = slowEvery > 0 && n % slowEvery === slowEvery / 2;
        if (submitWith) await submitWith({ n, key: n % KEY_COUNT });
        else await client.submit(sleepMs === 0 ? { n } : { n, sleepMs: isSlow ? slowMs : sleepMs });
        if (perSecond > 0)
          await sleep(Math.max(0, (startUs + ((n + 1) * 1e6) / perSecond - nowUs()) / 1_000));
      }
    }),
  );
  return new Map([...lists, ["calledUs", Float64Array.from(calledUs)]]);
}

/**
 * Open loop: job n is due at start + n / rate, and latencies count from there, so a system that falls behind shows it.
 * Jobs that are due at the same moment go in one call, as a program with several at hand would do.
 */
async function pace({ perSecond = 1, seconds = 1 }: Numbers): Promise<Lists> {
  const jobs = Math.floor(perSecond * seconds);
  const intendedUs = new Float64Array(jobs);
  const acceptedUs = new Float64Array(jobs);
  const calls: Promise<void>[] = [];
  const startUs = nowUs();
  for (let next = 0; next < jobs;) {
    const due = Math.min(jobs, Math.floor(((nowUs() - startUs) * perSecond) / 1e6) + 1);
    if (due > next) {
      const first = next;
      next = due;
      for (let n = first; n < due; n += 1) intendedUs[n] = startUs + (n * 1e6) / perSecond;
      const inputs = Array.from({ length: due - first }, (_, index): JobInput => ({
        n: first + index,
      }));
      const [only] = inputs;
      const call =
        inputs.length === 1 && only !== undefined ? client.submit(only) : client.submitMany(inputs);
      calls.push(call.then(() => void acceptedUs.fill(nowUs(), first, due)));
    }
    // A timer is late by up to a millisecond; a loop without one would take a core.
    await (perSecond >= 1_000 ? sleep(1) : sleep(2));
  }
  await Promise.all(calls);
  return new Map([
    ["intendedUs", intendedUs],
    ["acceptedUs", acceptedUs],
  ]);
}

async function runFlood(numbers: Numbers): Promise<void> {
  const { jobsPerCall = 1, callsAtOnce = 1, backlog = 1 } = numbers;
  let submitted = 0;
  await atOnce(callsAtOnce, async () => {
    while (flood.isOn) {
      if (submitted - flood.ranCount >= backlog) {
        await sleep(1);
        continue;
      }
      submitted += jobsPerCall;
      await client.submitMany(Array.from({ length: jobsPerCall }, (): JobInput => ({})));
      await setImmediate();
    }
  });
}

async function atOnce(count: number, run: () => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: count }, run));
}
