/**
 * What a container job costs beside `podman run`, and how much memory its output takes in the worker:
 * `node --conditions=source bench/src/containers.ts`. It starts its own Podman, server and `baton worker`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import Table from "cli-table3";

import { startBaton } from "../../packages/server/src/testing.ts";
import { aPodman, BUSYBOX_IMAGE, lacksPodman } from "../../test/a-podman.ts";
import { until } from "../../test/until.ts";
import { median } from "./statistics.ts";

const { values } = parseArgs({ options: { rounds: { type: "string", default: "30" } } });
const BATON = fileURLToPath(new URL("../../packages/server/src/cli/baton.ts", import.meta.url));
const style = { head: [], border: [], compact: true };
const OUTPUTS = {
  "no newline": "head -c 100000000 /dev/zero | tr '\\0' x",
  "lines of 100 bytes": `yes ${"x".repeat(99)} | head -c 100000000`,
  "lines of 2 bytes": "yes | head -c 100000000",
  "random bytes": "head -c 100000000 /dev/urandom",
};

const lack = lacksPodman();
if (lack !== false) throw new Error(lack);
await using stack = new AsyncDisposableStack();
const podman = await aPodman({
  after: (cleanUp) => stack.defer(async () => void (await cleanUp())),
});
const { client, address } = stack.use(await startBaton());
const worker = spawn(process.execPath, ["--conditions=source", BATON, "worker"], {
  env: {
    BATON_ADDRESS: address,
    BATON_TASKS_CONTAINER_IMAGES: BUSYBOX_IMAGE,
    BATON_TASKS_CONTAINER_SOCKET: podman.socket,
  },
  stdio: "ignore",
});
const exited = once(worker, "exit");
stack.defer(async () => void (worker.kill() && (await exited)));
await until("the worker", 120_000, () => client.tasks.get("container").catch(() => undefined));

/** From the submit until the client has the result. */
async function job(script: string, more: object = {}): Promise<unknown> {
  const input = { image: BUSYBOX_IMAGE, pull: "never", command: ["sh", "-c", script], ...more };
  return (await client.enqueue("container", input, { maxAttempts: 1 })).result();
}

const input = { order: 7 };
const ways: Readonly<Record<string, () => Promise<unknown>>> = {
  "podman run": () => podman.cli("run", "--pull=never", BUSYBOX_IMAGE, "sh", "-c", "true"),
  "podman run --rm": () =>
    podman.cli("run", "--pull=never", "--rm", BUSYBOX_IMAGE, "sh", "-c", "true"),
  job: () => job("true"),
  "job, input, result on stdout": () =>
    job("cat $BATON_INPUT_FILE", { input, resultFrom: "stdout" }),
  "job, input, result in a file": () =>
    job("cat $BATON_INPUT_FILE > $BATON_RESULT_FILE", { input, resultFrom: "file" }),
};
const samples = Object.entries(ways).map(([name, way]) => ({ name, way, ms: new Array<number>() }));
// Round 0 warms up.
for (let round = 0; round <= Number(values.rounds); round += 1) {
  for (const { way, ms } of samples) {
    const startMs = performance.now();
    await way();
    if (round > 0) ms.push(performance.now() - startMs);
    // Also waits for Podman's cleanup, which would slow down the next sample.
    await podman.cli("rm", "--all");
  }
}
const times = new Table({ head: ["", "median ms", "above podman run"], style });
for (const { name, ms } of samples) {
  times.push([name, Math.round(median(ms)), Math.round(median(ms) - median(samples[0]?.ms ?? []))]);
}
console.log(times.toString());

const memory = new Table({
  head: ["100 MB of output", "seconds", "worker's peak MiB so far"],
  style,
});
for (const [name, script] of Object.entries({ "before: none": "true", ...OUTPUTS })) {
  const startMs = performance.now();
  await job(script);
  const status = await readFile(`/proc/${worker.pid}/status`, "utf8");
  const peakMebibytes = Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]) / 1024;
  memory.push([name, ((performance.now() - startMs) / 1000).toFixed(1), peakMebibytes.toFixed(0)]);
}
console.log(memory.toString());
