/** The task `container` against a real API server and real controllers, with the Role of the documentation. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { after, before, describe, it } from "node:test";

import { Cancelled } from "@baton/sdk";

import { until } from "../../packages/server/test/until.ts";
import type { ContainerOptions } from "../../packages/tasks/src/container/permissions.ts";
import { aKubernetes, lacksKubernetes } from "../a-kubernetes.ts";
import { aNode, type TestNode, type TestPod } from "./a-node.ts";
import { aContainerTask, startJob } from "./container-jobs.ts";

const namespace = "default";
const image = "registry.example/tool:1";
const RUNNING = { running: {} };
const at = (nanosecond: number) => `2026-01-01T00:00:00.00000000${nanosecond}Z`;

describe("containers on Kubernetes", { skip: lacksKubernetes(), concurrency: 6 }, () => {
  const cleanUps: (() => unknown)[] = [];
  let node: TestNode;
  let kubeconfig: string;
  before(async () => {
    const stage = { after: (one: () => unknown) => cleanUps.unshift(one) };
    const cluster = await aKubernetes(stage);
    node = await aNode(stage, cluster);
    const page = await readFile(new URL("../../docs/containers.md", import.meta.url), "utf8");
    cluster.kubectl(["create", "--filename=-"], /^apiVersion: rbac[^`]+/m.exec(page)?.[0]);
    cluster.kubectl(["create", "serviceaccount", "worker"]);
    const binding = ["--role=baton-containers", "--serviceaccount=default:worker"];
    cluster.kubectl(["create", "rolebinding", "worker", ...binding]);
    cluster.kubectl([
      "label",
      "namespace",
      namespace,
      "pod-security.kubernetes.io/enforce=baseline",
    ]);
    kubeconfig = cluster.kubeconfigOf(namespace, "worker");
  });
  after(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });
  const aTask = (options?: Partial<ContainerOptions>) =>
    aContainerTask({ allowedImages: [image], kubernetes: { kubeconfig }, ...options });
  const selecting = (jobId: string) => ({ namespace, labelSelector: `baton.job-id=${jobId}` });
  const jobsOf = async (id: string) => (await node.batch.listNamespacedJob(selecting(id))).items;
  const secretsOf = async (id: string) =>
    (await node.core.listNamespacedSecret(selecting(id))).items;
  const allGone = (id: string) =>
    until(async () => {
      const left = await Promise.all([jobsOf(id), secretsOf(id), node.podsOf(id)]);
      return left.flat().length === 0;
    });
  /** Resolves when the worker has seen it run. */
  const runs = async (pod: TestPod) => {
    const asked = Promise.withResolvers<void>();
    pod.serveLog = (response) => response.end(asked.resolve);
    await pod.report(RUNNING);
    await asked.promise;
  };

  it("runs a Job once, with every value in a Secret, and leaves nothing behind", async () => {
    const job = startJob(aTask({ cpusMax: 0.5 }), {
      image,
      command: ["pay", "--key=hush-1"],
      args: ["$(KEY)"],
      env: { KEY: "hush-2" },
      input: { key: "hush-3" },
      registry: { username: "baton", password: "hush-4" },
      pull: "always",
      memoryMegabytes: 64,
      resultFrom: "file",
    });
    const pod = await node.schedule(job.id);
    const [[made], [secret]] = await Promise.all([jobsOf(job.id), secretsOf(job.id)]);
    pod.serveLog = (response) => response.end(`${at(1)} paid\n`);
    await pod.exit({ exitCode: 0, message: '{"id":7}' });

    assert.partialDeepStrictEqual(await job.done, { result: { id: 7 } });
    assert.deepEqual(job.log, ["paid"]);
    assert.doesNotMatch(JSON.stringify([made, pod.manifest]), /hush/);
    assert.equal(made?.spec?.backoffLimit, 0);
    const { containers: [container] = [], ...spec } = pod.manifest.spec ?? {};
    const stored = (key = "") => Buffer.from(secret?.data?.[key] ?? "", "base64").toString();
    const variable = (name: string) =>
      stored(container?.env?.find((one) => one.name === name)?.valueFrom?.secretKeyRef?.key);
    const words = [...(container?.command ?? []), ...(container?.args ?? [])];
    assert.deepEqual(
      words.map((word) => variable(word.slice(2, -1))),
      ["pay", "--key=hush-1", "$(KEY)"],
    );
    assert.deepEqual([variable("KEY"), stored("input.json")], ["hush-2", '{"key":"hush-3"}']);
    assert.deepEqual(JSON.parse(stored(".dockerconfigjson")), {
      auths: { "registry.example": { username: "baton", password: "hush-4" } },
    });
    assert.partialDeepStrictEqual(JSON.parse(JSON.stringify(Object.assign(spec, container))), {
      restartPolicy: "Never",
      automountServiceAccountToken: false,
      imagePullSecrets: [{ name: secret?.metadata?.name }],
      imagePullPolicy: "Always",
      terminationMessagePath: variable("BATON_RESULT_FILE"),
      resources: { limits: { cpu: "500m", memory: "64Mi" } },
    });
    await allGone(job.id);
  });

  const waits = (reason: string, message: string) => (pod: TestPod) =>
    pod.report({ waiting: { reason, message } });
  const preempted = { type: "DisruptionTarget", status: "True", reason: "PreemptionByScheduler" };
  const cases: readonly (readonly [string, (pod: TestPod) => Promise<unknown>, RegExp])[] = [
    ["an exit code", (pod) => pod.exit({ exitCode: 3 }), /^container_exited: .* with 3/],
    [
      "too little memory",
      (pod) => pod.exit({ exitCode: 137, reason: "OOMKilled" }),
      /^container_out/,
    ],
    ["no result", (pod) => pod.exit({ exitCode: 0 }), /^result_missing/],
    ["a cut result", (pod) => pod.exit({ exitCode: 0, message: "1".repeat(4_096) }), /^result_too/],
    ["a missing image", waits("ErrImagePull", `"${image}": not found`), /^image_not_found/],
    ["an image that may not be pulled", waits("ErrImageNeverPull", ""), /^image_not_found/],
    [
      "a missing program",
      (pod) => pod.exit({ exitCode: 128, reason: "StartError", message: 'exec: "a": not found' }),
      /^command_unusable/,
    ],
    [
      "an eviction with exit code 0",
      async (pod) => {
        await runs(pod);
        await pod.exit({ exitCode: 0, message: "1" }, { phase: "Failed", reason: "Evicted" });
      },
      /^container_lost: .*Evicted/,
    ],
    [
      "a preemption with exit code 0",
      (pod) => pod.exit({ exitCode: 0, message: "1" }, { conditions: [preempted] }),
      /^container_lost: .*Preemption/,
    ],
  ];
  for (const [what, act, failure] of cases) {
    it(`fails for ${what}`, async () => {
      const job = startJob(aTask(), { image, resultFrom: "file" });
      const pod = await node.schedule(job.id);

      await act(pod);
      if (/image|pull/.test(what)) await pod.terminating().then(() => pod.vanish());

      assert.match(await job.failure(), failure);
      await allGone(job.id);
    });
  }

  it("leaves a failing pull to the kubelet until the start times out", async () => {
    const job = startJob(aTask(), { image, startTimeoutMs: 20_000 });
    const pod = await node.schedule(job.id);

    await waits("ErrImagePull", "401 Unauthorized")(pod);
    await job.logged(`Cannot pull ${image}: ErrImagePull: 401 Unauthorized`);
    await waits("ImagePullBackOff", "Back-off pulling image")(pod);
    await pod.terminating().then(() => pod.vanish());

    assert.match(await job.failure(), /^image_pull_failed: .*401/);
  });

  it("succeeds in one attempt after a throttled pull", async () => {
    const job = startJob(aTask(), { image });
    const pod = await node.schedule(job.id);

    await waits("ErrImagePull", "pull QPS exceeded")(pod);
    await job.logged(`Cannot pull ${image}: ErrImagePull: pull QPS exceeded`);
    await pod.exit({ exitCode: 0 });

    assert.equal(await job.failure(), "no failure");
  });

  it("protects pods from autoscalers, and places them as the worker says", async () => {
    const nodeSelector = { pool: "batch" };
    const tolerations = [{ key: "batch", operator: "Exists" }] as const;
    const kubernetes = { kubeconfig, annotations: { team: "a" }, nodeSelector, tolerations };
    const job = startJob(aTask({ kubernetes }), { image });

    const pod = await node.schedule(job.id);
    await pod.exit({ exitCode: 0 });

    await job.done;
    assert.partialDeepStrictEqual(JSON.parse(JSON.stringify(pod.manifest)), {
      metadata: { annotations: { team: "a", "karpenter.sh/do-not-disrupt": "true" } },
      spec: { nodeSelector, tolerations },
    });
  });

  it("retries a job that the cluster refuses for a setting of the worker", async () => {
    for (const setting of [
      { serviceAccount: "no name" },
      { nodeSelector: { "no key": "" } },
      { annotations: { "no key": "" } },
      { tolerations: [{ key: "no key" }] },
    ]) {
      const job = startJob(aTask({ kubernetes: { kubeconfig, ...setting } }), { image });

      assert.match(await job.failure(), /^container_not_started: .*Invalid value/);
    }
  });

  it("notices a result that was cut because the pod has more containers", async () => {
    const job = startJob(aTask(), { image, resultFrom: "file" });
    const pod = await node.schedule(job.id);
    const value = ["a", "b", "c"].map((name) => ({ name, image }));
    await node.core.patchNamespacedPodEphemeralcontainers({
      ...{ namespace, name: pod.manifest.metadata?.name ?? "" },
      body: [{ op: "add", path: "/spec/ephemeralContainers", value }],
    });

    await pod.exit({ exitCode: 0, message: "1".repeat(3_072) });

    assert.match(await job.failure(), /^result_too_large: .* 3071 bytes/);
  });

  it("fails for a result in which Kubernetes may have replaced bytes", async () => {
    const job = startJob(aTask(), { image, resultFrom: "file" });

    await (await node.schedule(job.id)).exit({ exitCode: 0, message: '"M\uFFFDller"' });

    assert.match(await job.failure(), /^result_unreadable: .*not UTF-8/);
  });

  it("fails for a deleted pod, which Kubernetes does not replace", async () => {
    const job = startJob(aTask(), { image });
    const pod = await node.schedule(job.id);
    await runs(pod);

    await pod.vanish();

    assert.match(await job.failure(), /^container_lost/);
    await allGone(job.id);
  });

  it("says why a pod was not scheduled in time", async () => {
    const job = startJob(aTask(), { image, startTimeoutMs: 20_000 });
    await until(async () => (await node.podsOf(job.id)).length > 0);
    const name = (await node.podsOf(job.id))[0]?.metadata?.name ?? "";
    const value = [{ type: "PodScheduled", status: "False", message: "Insufficient cpu" }];
    const body = [{ op: "add", path: "/status/conditions", value }];

    await node.core.patchNamespacedPodStatus({ namespace, name, body });

    assert.match(await job.failure(), /^container_not_started: .*Insufficient cpu/);
    await allGone(job.id);
  });

  it("resumes a broken log stream without losing or repeating a whole line", async () => {
    const job = startJob(aTask(), { image });
    const pod = await node.schedule(job.id);
    const log = `${at(1)} one\n${at(2)} two\n${at(2)} three\n${at(3)} four\n`;
    const cut = Promise.withResolvers<() => void>();
    pod.serveLog = (response) => {
      response.write(log.slice(0, log.indexOf("ree")));
      cut.resolve(() => response.destroy());
    };
    await pod.report(RUNNING);
    await job.logged("two");

    pod.serveLog = (response) => response.write(log);
    (await cut.promise)();
    await job.logged("four");
    pod.serveLog = (response) => response.end(`${log}${at(4)} five`);
    await pod.exit({ exitCode: 0 });

    await job.done;
    const lines = job.log.filter((line) => !line.startsWith("The log stream broke"));
    assert.deepEqual(lines, ["one", "two", "th", "three", "four", "five"]);
  });

  it("deletes the pod of a cancelled job, and waits for its end", async () => {
    const job = startJob(aTask(), { image });
    const pod = await node.schedule(job.id);
    await runs(pod);

    job.abort(new Cancelled());
    await pod.terminating();
    assert.equal(await Promise.race([job.failure(), Promise.resolve("waits")]), "waits");
    await pod.vanish();

    assert.match(await job.failure(), /^Cancelled/);
    await allGone(job.id);
  });

  it("starts no retry while the pod of an earlier attempt may run, even without its Job", async () => {
    const first = startJob(aTask({ requestTimeoutMs: 120_000 }), { image });
    const pod = await node.schedule(first.id);
    await runs(pod);
    const name = (await jobsOf(first.id))[0]?.metadata?.name ?? "";
    await node.batch.deleteNamespacedJob({ namespace, name, propagationPolicy: "Background" });

    const second = startJob(
      aTask(),
      { image, startTimeoutMs: 4_000 },
      { jobId: first.id, attempt: 2 },
    );
    assert.match(await second.failure(), /^container_not_started: .*earlier attempt/);
    const third = startJob(aTask(), { image }, { jobId: first.id, attempt: 3 });
    await pod.vanish();
    await (await node.schedule(first.id, 3)).exit({ exitCode: 0 });

    await third.done;
    assert.match(await first.failure(), /^container_lost/);
  });

  it("removes a Job that is not renewed, and not one that is", async (t) => {
    const options = { installation: "sweep", leaseMs: 9_000 };
    const live = startJob(aTask(options), { image });
    const pod = await node.schedule(live.id);
    const [{ metadata, spec } = {}] = await jobsOf(live.id);
    const orphanId = randomUUID();
    const labels = { ...metadata?.labels, "baton.job-id": orphanId };
    const orphan = { suspend: true, template: { spec: spec?.template.spec ?? { containers: [] } } };
    const body = { metadata: { name: "orphan", labels }, spec: orphan };
    await node.batch.createNamespacedJob({ namespace, body });

    aTask({ ...options, signal: t.signal });

    await allGone(orphanId);
    await pod.exit({ exitCode: 0 });
    await live.done;
  });

  it("ends a job whose input does not fit into a Secret", async () => {
    const job = startJob(aTask(), { image, input: "x".repeat(2 ** 20) });

    assert.match(await job.failure(), /^container_invalid/);
    await allGone(job.id);
  });

  it("fails the attempt without permission, and without an API server", async () => {
    const config = (await readFile(kubeconfig, "utf8")).replace(/127.0.0.1:\d+/, "127.0.0.1:0");
    await writeFile(`${kubeconfig}.down`, config);
    const failureWith = (kubernetes: object) =>
      startJob(aTask({ kubernetes }), { image }).failure();

    assert.match(
      await failureWith({ kubeconfig, namespace: "kube-public" }),
      /^runner_un.*forbidden/,
    );
    assert.match(await failureWith({ kubeconfig: `${kubeconfig}.down` }), /^runner_un.*connect/);
  });
});
