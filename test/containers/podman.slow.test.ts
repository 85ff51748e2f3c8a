/** The task `container` with real containers. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdir, readFile } from "node:fs/promises";
import path from "node:path";
import { after, before, describe, it } from "node:test";

import { Cancelled, createWorker, LeaseLost, workflow } from "@baton/sdk";

import { until } from "../../packages/server/test/until.ts";
import type { ContainerOptions } from "../../packages/tasks/src/container/permissions.ts";
import { exerciseTask } from "../../packages/tasks/test/exercise-task.ts";
import { aPodman, BUSYBOX_IMAGE, lacksPodman, type Podman } from "../a-podman.ts";
import { aSite } from "../a-site.ts";
import { startProgram } from "../child-process.ts";
import { aStage } from "../stage.ts";
import { aFaultySocket } from "./a-faulty-socket.ts";
import { aRegistry, CREDENTIALS, lacksRegistry } from "./a-registry.ts";
import { aContainerTask, startJob } from "./container-jobs.ts";

const sh = (script: string, more: object = {}) => ({
  image: BUSYBOX_IMAGE,
  pull: "never",
  command: ["sh", "-c", script],
  ...more,
});
const WAITS = "trap 'echo terminated; exit 0' TERM; echo ready; sleep 600 & wait";

describe("containers on Podman", { skip: lacksPodman(), concurrency: 3 }, () => {
  const cleanUps: (() => unknown)[] = [];
  let podman: Podman;
  before(async () => void (podman = await aPodman({ after: (one) => cleanUps.unshift(one) })));
  after(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });
  const optionsWith = (options: Partial<ContainerOptions> = {}): ContainerOptions => ({
    allowedImages: ["localhost/*"],
    socket: podman.socket,
    ...options,
  });
  const aTask = (options?: Partial<ContainerOptions>) => aContainerTask(optionsWith(options));
  const containersOf = (jobId: string, format = "{{.ID}}") =>
    podman.cli("ps", "--all", "--filter", `label=baton.job-id=${jobId}`, "--format", format);
  const aFolder = async () => {
    const source = path.join(podman.directory, randomUUID());
    await mkdir(source);
    return { source, allowedMounts: [`${source}:rw`] };
  };

  exerciseTask("container", async () => ({
    task: aTask(),
    good: { "a command": sh("true") },
    bad: { "no image": {}, "another image": { image: "localhost.example/busybox", pull: "never" } },
    long: { input: sh(WAITS) },
    [Symbol.asyncDispose]: async () => {},
  }));

  it("runs the example of the documentation, and leaves nothing behind", async () => {
    const page = await readFile(new URL("../../docs/containers.md", import.meta.url), "utf8");
    const [, input = ""] = /```json input container\n([^`]+)```/.exec(page) ?? [];
    await podman.cli("tag", BUSYBOX_IMAGE, "docker.io/library/busybox");

    const job = startJob(aTask({ allowedImages: ["busybox"] }), JSON.parse(input));

    assert.partialDeepStrictEqual(await job.done, { result: { order: 7 } });
    assert.deepEqual(job.log, ["working"]);
    assert.equal(await containersOf(job.id), "");
  });

  it("passes arguments and variables unchanged, and never in a URL", async (t) => {
    const requests: string[] = [];
    const socket = await aFaultySocket(aStage(t), podman.socket, (one) => void requests.push(one));
    const script = `printf '%s\\n' "$@" "$KEY" $BATON_JOB_ID $BATON_JOB_ATTEMPT`;
    const input = sh(script, { args: ["sh", "$(KEY) *", ""], env: { KEY: "hush=a,b" } });

    const job = startJob(aTask({ socket }), input, { attempt: 4 });
    await job.done;

    assert.deepEqual(job.log, ["$(KEY) *", "", "hush=a,b", job.id, "4"]);
    assert.doesNotMatch(requests.join(), /hush/);
  });

  it("gives a user other than root its input and result files, of 900 kB", async () => {
    const created = await podman.cli("create", "--user", "1000", BUSYBOX_IMAGE, "unused");
    await podman.cli("commit", "--quiet", created, "localhost/user");
    const input = "€".repeat(300_000);
    const script = "id -u; cat $BATON_INPUT_FILE > $BATON_RESULT_FILE";

    const job = startJob(
      aTask(),
      sh(script, { image: "localhost/user", input, resultFrom: "file" }),
    );

    assert.partialDeepStrictEqual(await job.done, { result: input });
    assert.deepEqual(job.log, ["1000"]);
  });

  it("takes a result of 900 kB from stdout, and logs only stderr", async () => {
    const input = "€".repeat(300_000);
    const script = "echo note >&2; cat $BATON_INPUT_FILE";

    const job = startJob(aTask(), sh(script, { input, resultFrom: "stdout" }));

    assert.partialDeepStrictEqual(await job.done, { result: input });
    assert.deepEqual(job.log, ["note"]);
  });

  const file = { resultFrom: "file" };
  const stdout = { resultFrom: "stdout" };
  for (const [what, input, failure] of [
    ["an exit code", sh("echo why >&2; exit 3"), /^container_exited: .* with 3: why$/],
    ["too little memory", sh("tail /dev/zero", { memoryMegabytes: 16 }), /^container_out_of_m/],
    ["a missing image", sh("true", { image: "localhost/none" }), /^image_not_found/],
    ["a missing program", sh("", { command: ["nothing"] }), /^command_unusable/],
    ["a timeout", sh("sleep 600", { timeoutMs: 1 }), /^container_timed_out/],
    ["no result", sh("true", file), /^result_missing/],
    ["a deleted result", sh("rm $BATON_RESULT_FILE", file), /^result_missing/],
    ["a result that is no JSON", sh("echo { > $BATON_RESULT_FILE", file), /^result_unreadable/],
    ["a result that is no UTF-8", sh(`printf '"\\377"'`, stdout), /^result_unreadable/],
    ["a number that may be cut", sh("printf 12", stdout), /^result_unreadable/],
    ["a large file", sh("yes | head -c 9000000 > $BATON_RESULT_FILE", file), /^result_too_large/],
    ["a large stdout", sh("head -c 9000000 /dev/zero", stdout), /^result_too_large/],
  ] as const) {
    it(`fails for ${what}, and removes the container`, async () => {
      const job = startJob(aTask(), input);

      assert.match(await job.failure(), failure);
      assert.equal(await containersOf(job.id), "");
    });
  }

  it("applies limits, and gives no network, privileges or writable mount unasked", async () => {
    const { source, allowedMounts } = await aFolder();
    const script = `cd /sys/fs/cgroup
      cat memory.max memory/memory.limit_in_bytes cpu.max cpu/cpu.cfs_quota_us 2>/dev/null | cut -d' ' -f1
      ls /sys/class/net; grep -c 'NoNewPrivs:.1' /proc/self/status; touch /data/a 2>&1; true`;
    const input = sh(script, { cpus: 0.5, mounts: [{ source, target: "/data" }] });

    const job = startJob(aTask({ allowedMounts, memoryMegabytesMax: 32 }), input);
    await job.done;

    const readOnly = "touch: /data/a: Read-only file system";
    assert.deepEqual(job.log, [String(32 * 2 ** 20), "50000", "lo", "1", readOnly]);
  });

  it("does not run a local image that is asked for by its digest under an allowed name", async () => {
    const digest = await podman.cli("image", "inspect", "--format", "{{.Digest}}", BUSYBOX_IMAGE);
    const task = aTask({ allowedImages: ["localhost/allowed:*"] });

    const job = startJob(task, sh("true", { image: `localhost/allowed@${digest}` }));

    assert.match(await job.failure(), /^image_not_found/);
  });

  it("pulls by the policy, with credentials", { skip: lacksRegistry() }, async (t) => {
    const registry = await aRegistry(aStage(t));
    const image = `${registry}/private:1`;
    const { username, password } = CREDENTIALS;
    await podman.cli("push", "--creds", `${username}:${password}`, BUSYBOX_IMAGE, image);
    const task = aTask({ allowedImages: [`${registry}/*`] });
    const failureOf = (more: object) => startJob(task, sh("true", { image, ...more })).failure();
    const right = { pull: "if_missing", registry: CREDENTIALS };
    const wrong = { pull: "if_missing", registry: { username, password: "wrong-password" } };

    assert.match(await failureOf({ pull: "never" }), /^image_not_found/);
    assert.match(await failureOf(wrong), /^image_pull_failed(?!.*wrong-password)/s);
    assert.match(await failureOf({ ...right, image: `${image}0` }), /^image_not_found/);
    assert.equal(await failureOf(right), "no failure");
    assert.equal(await failureOf(wrong), "no failure");
    assert.match(await failureOf({ ...wrong, pull: "always" }), /^image_pull_failed/);
  });

  for (const [reason, log] of [
    [new Cancelled(), ["ready", "terminated"]],
    [new LeaseLost("lost"), ["ready"]],
  ] as const) {
    it(`ends the container after ${reason.name}, which is never a success`, async () => {
      const job = startJob(aTask(), sh(WAITS));
      await job.logged("ready");

      job.abort(reason);

      await assert.rejects(job.done, reason);
      assert.deepEqual(job.log, log);
      assert.equal(await containersOf(job.id), "");
    });
  }

  it("fails a container that the daemon stops, although it would exit with 0", async () => {
    const job = startJob(aTask(), sh(WAITS));
    await job.logged("ready");

    await podman.cli("stop", await containersOf(job.id));

    assert.match(await job.failure(), /^container_exited: .*live-restore/s);
  });

  it("cancels with the stop signal of the image", async () => {
    const created = await podman.cli("create", BUSYBOX_IMAGE, "unused");
    await podman.cli("commit", "--change", "STOPSIGNAL=SIGUSR1", created, "localhost/usr1");
    const job = startJob(aTask(), sh(WAITS.replace("TERM", "USR1"), { image: "localhost/usr1" }));
    await job.logged("ready");

    job.abort(new Cancelled());

    assert.match(await job.failure(), /^Cancelled/);
    assert.deepEqual(job.log, ["ready", "terminated"]);
  });

  it("starts a retry only after the earlier attempt is dead, and no stale attempt", async () => {
    const { source, allowedMounts } = await aFolder();
    const mounts = [{ source, target: "/data", readOnly: false }];
    const holding = sh(`mkfifo /data/pipe; exec 9<>/data/pipe; ${WAITS}`, { mounts });
    // Writing blocks unless the first container still holds the pipe open.
    const probing = sh(`timeout 1 sh -c 'echo > /data/pipe' && exit 1; ${WAITS}`, { mounts });
    const first = startJob(aTask({ allowedMounts }), holding);
    await first.logged("ready");

    const second = startJob(aTask({ allowedMounts }), probing, { jobId: first.id, attempt: 2 });
    await second.logged("ready");
    const stale = startJob(aTask(), sh("echo ran"), { jobId: first.id });
    const copy = startJob(aTask({ installation: "copy" }), sh("true"), {
      jobId: first.id,
      attempt: 3,
    });

    assert.match(await first.failure(), /^container_(lost|exited)/);
    assert.match(await stale.failure(), /^container_lost: .*a later attempt/);
    assert.deepEqual(stale.log, []);
    await copy.done;
    assert.match(
      await containersOf(first.id, "{{.State}} {{.Labels}}"),
      /^(Up|running).*attempt:2.*$/,
    );
    second.abort(new LeaseLost("end"));
    await second.failure();
  });

  for (const [lost, failure, runs] of [
    [/^POST .*\/create/, /^runner_unavailable/, 0],
    [/^POST .*\/start/, /^no failure/, 1],
    [/^GET \/containers\/\w+\/json/, /^no failure/, 1],
    [/^GET .*\/archive/, /^no failure/, 1],
    [/^DELETE/, /^no failure/, 1],
  ] as const) {
    it(`runs ${runs} containers when the answer to ${lost.source} is lost`, async (t) => {
      let count = 0;
      const socket = await aFaultySocket(aStage(t), podman.socket, (request) =>
        lost.test(request) && count++ === 0 ? "cut" : undefined,
      );

      const job = startJob(aTask({ socket }), sh("echo ran; echo 1 > $BATON_RESULT_FILE", file));

      assert.match(await job.failure(), failure);
      assert.notEqual(count, 0);
      assert.equal(job.log.filter((line) => line === "ran").length, runs);
      assert.equal(await containersOf(job.id), "");
    });
  }

  it("fails the attempt when the daemon is down or hangs", async (t) => {
    const hanging = await aFaultySocket(aStage(t), podman.socket, () => "hang");
    const failureAt = (socket: string) =>
      startJob(aTask({ socket, requestTimeoutMs: 500 }), sh("true")).failure();

    assert.match(await failureAt(`${hanging}.none`), /^runner_unavailable: .*ENOENT/);
    assert.match(await failureAt(hanging), /^runner_unavailable: .*no answer within 500 ms/);
  });

  it("removes the container of a killed worker, and not that of a live one", async (t) => {
    const stage = aStage(t);
    const { client, address } = await aSite(stage);
    const options = optionsWith({ installation: "sweep", leaseMs: 9_000 });
    const live = startJob(aContainerTask(options), sh(WAITS));
    await live.logged("ready");
    const worker = startProgram({
      program: path.join(import.meta.dirname, "worker-program.ts"),
      arguments: [JSON.stringify(options)],
      environment: { BATON_ADDRESS: address },
      logFile: path.join(podman.directory, "worker.log"),
    });
    stage.after(() => worker.end("SIGKILL"));
    await worker.message();
    const job = await client.enqueue("container", sh(WAITS));
    await until(async () => (await Array.fromAsync(client.logs(job.id))).length > 0);

    await worker.end("SIGKILL");
    assert.notEqual(await containersOf(job.id), "");
    aContainerTask({ ...options, signal: t.signal });

    await until(async () => (await containersOf(job.id)) === "");
    live.abort(new Cancelled());
    await live.failure();
    assert.deepEqual(live.log, ["ready", "terminated"]);
  });

  it("is a step of workflows, with secrets and exact numbers, on a worker of the user", async (t) => {
    const stage = aStage(t);
    const { client, address } = await aSite(stage, { BATON_SECRETS_KEY: "ab".repeat(32) });
    await client.secrets.set("key", "sk_live_1234567890", { tasks: [] });
    const worker = createWorker({ address, tasks: [aTask()] });
    stage.after(() => worker.stop());
    await worker.start();
    const script = `printf '%s\\0\\n' $KEY >&2; cat $BATON_INPUT_FILE`;
    const { steps } = workflow({
      name: "pay",
      steps(flow, { input }) {
        const more = { env: { KEY: "${secret.key}" }, input: { id: input, key: "${secret.key}" } };
        const paid = flow.container("pay", sh(script, { ...more, ...stdout }));
        flow.jq("text", "tojson", paid.output.result);
      },
    });

    const input = JSON.rawJSON("9007199254740993");
    const run = await client.runs.start({ definition: { name: "pay", steps } }, input);

    const { output } = await client.runs.wait(run.id);
    assert.equal(output, '{"id":9007199254740993,"key":"${secret.key}"}');
    const [job] = (await client.listJobs({ task: "container" })).jobs;
    assert.equal(job?.queue, "default");
    await until(async () => (await Array.fromAsync(client.logs(job.id))).length > 0);
    assert.match(
      (await Array.fromAsync(client.logs(job.id)))[0]?.message ?? "",
      /^\$\{secret\.key\}/,
    );
  });
});
