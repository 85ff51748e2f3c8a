/** The task `container` on the chart's workers, with real pods. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { z } from "zod";

import { BUSYBOX_IMAGE } from "../../a-podman.ts";
import { CREDENTIALS, registryCommand } from "../../containers/a-registry.ts";
import { eventually, succeeds } from "../a-network.ts";
import { documentedBlock } from "../documented.ts";
import { REGISTRY, WORKERS, type Installation } from "./an-installation.ts";

const PRIVATE_IMAGE = `${REGISTRY}/tools/private:1`;
/** In the ledger: the first attempt has died before the second begins. */
const IN_TURN = /^begin cut begin open end$/;
const Log = z.object({ items: z.array(z.object({ message: z.string() })) });
const sh = (script: string) => ({ command: ["sh", "-c", script] });
const hold = (name: string) => `wget -q -O- http://ledger.internal/hold/${name}`;
const writes = (command: string) => ({
  ...sh(`${command} > $BATON_RESULT_FILE`),
  resultFrom: "file",
});

export function describeContainers(installation: () => Installation): void {
  const start = (input: object, maxAttempts = 1) =>
    installation().submit(
      "container",
      { image: BUSYBOX_IMAGE, ...input },
      { maxAttempts, retry: { baseMs: 0 } },
    );
  const run = async (input: object) => installation().finished(await start(input));
  const logOf = async (id: string) =>
    Log.parse(await installation().api(`jobs/${id}/logs?limit=10000`)).items.map(
      ({ message }) => message,
    );
  const logged = (id: string, line: string) =>
    eventually(line, async () => (await logOf(id)).includes(line));
  const storyOf = (name: string) =>
    installation().ledger(`:${name}`).join(" ").replaceAll(`:${name}`, "");

  describe("container jobs", { concurrency: 4 }, () => {
    before(async () => {
      const { machine, shell } = installation();
      machine.start(...(await registryCommand(machine.directory, REGISTRY)));
      await eventually("the registry", () => succeeds(shell(`curl ${REGISTRY}`)));
      const user = `${CREDENTIALS.username}:${CREDENTIALS.password}`;
      await shell(
        `ctr -n k8s.io images push --plain-http --user ${user} ${PRIVATE_IMAGE} ${BUSYBOX_IMAGE}`,
      );
    });

    it("run the example of the manual, from a private registry", async () => {
      const example = z
        .looseObject({})
        .parse(JSON.parse(documentedBlock("containers.md", "echo working")));

      const id = await start({ ...example, image: PRIVATE_IMAGE, registry: CREDENTIALS });

      assert.partialDeepStrictEqual(await installation().finished(id), {
        result: { result: { order: 7 } },
      });
      assert.deepEqual(await logOf(id), ["working"]);
    });

    it("get their arguments and variables unchanged", async () => {
      const args = ["$(A)", "$$", "", "a\nü"];
      const script = writes(`printf '"%s"' $(printf '%s|' "$A" "$0" "$@" | base64)`);

      const job = await run({ ...script, args, env: { A: "$(BATON_JOB_ID)" } });

      const result = Buffer.from(`$(BATON_JOB_ID)|${args.join("|")}|`).toString("base64");
      assert.partialDeepStrictEqual(job, { result: { result } });
    });

    const soon = { startTimeoutMs: 30_000 };
    for (const [what, input, failure] of [
      ["an exit code", sh("echo no funds; exit 3"), /^container_exited: .* 3: no funds/],
      ["a timeout", { ...sh("sleep inf"), timeoutMs: 1_000 }, /^container_timed_out/],
      [
        "too little memory",
        { ...sh("sleep 2; tail /dev/zero; sleep 2"), memoryMegabytes: 32 },
        /^container_out_of_memory/,
      ],
      ["a missing program", { command: ["nothing"] }, /^command_unusable/],
      [
        "a missing image",
        { image: `${PRIVATE_IMAGE}0`, registry: CREDENTIALS },
        /^image_not_found/,
      ],
      [
        "a pull without credentials",
        { image: PRIVATE_IMAGE, pull: "always", ...soon },
        /^image_pull_failed: .*auth/,
      ],
      [
        "a pod that fits no node",
        { cpus: 1_000, ...soon },
        /^container_not_started: .*Insufficient cpu/,
      ],
      ["a result that the kubelet cuts", writes("seq -s '' 2000"), /^result_too_large/],
      [
        "a result that is not UTF-8, on a strict worker",
        writes(String.raw`printf '"M\374ller"'`),
        /^result_unreadable/,
      ],
    ] as const) {
      it(`fail for ${what}`, async () => {
        const { error, result } = await run(input);

        assert.match(error ? `${error.code}: ${error.message}` : JSON.stringify(result), failure);
      });
    }

    it("log each line once, from both streams", async () => {
      const id = await start(sh(`echo 0; ${hold("lines")}; seq 1 4000 & seq 4001 8000 >&2; wait`));
      await logged(id, "0");

      await installation().open("lines");

      await installation().finished(id);
      const numbers = (await logOf(id)).map(Number).toSorted((a, b) => a - b);
      assert.equal(numbers.length, 8_001);
      assert.equal(
        numbers.find((number, index) => number !== index),
        undefined,
      );
    });

    it("log a line that the runtime splits", async () => {
      const id = await start(sh("head -c 50000 /dev/zero | tr '\\0' a; echo"));

      await installation().finished(id);

      assert.equal((await logOf(id)).join(""), "a".repeat(50_000));
    });

    it("report their last words after the kubelet has rotated the log", async () => {
      const { shell, open, finished } = installation();
      const id = await start(
        sh(`yes $(seq 200) | head -n 20000; ${hold("rotated")}; echo last words; exit 1`),
      );
      await eventually("the rotation", () =>
        succeeds(shell(`ls /var/log/pods/*${id}*/main/0.log.*`)),
      );

      await open("rotated");

      assert.match((await finished(id)).error?.message ?? "", /last words$/);
    });

    it("get SIGTERM when they are cancelled", async () => {
      const { api, recorded, finished } = installation();
      const id = await start(
        sh(`trap 'echo stopping' TERM; echo started; ${hold("cancelled")} & wait; wait`),
      );
      await recorded("begin:cancelled");
      await logged(id, "started");

      await api(`jobs/${id}/cancel`, {});

      assert.equal((await finished(id)).state, "cancelled");
      assert.equal(storyOf("cancelled"), "begin cut");
      assert.deepEqual(await logOf(id), ["started", "stopping"]);
    });

    for (const [name, command, trap, story] of [
      ["pod-deleted", "delete pod", "exit 0", IN_TURN],
      // The API forgets the pod before its container has ended.
      ["pod-forced", "delete pod --force --grace-period=0", "", /^begin .*begin .*end/],
      ["job-deleted", "delete job", "", IN_TURN],
    ] as const) {
      it(`run again after kubectl ${command}`, async () => {
        const { shell, recorded, open, finished } = installation();
        const id = await start(sh(`trap '${trap}' TERM; ${hold(name)} & wait`), 2);
        await recorded(`begin:${name}`);

        await shell(`kubectl ${command} -n jobs -l baton.job-id=${id} --wait=false`);
        await recorded(`begin:${name}`, 2);
        await open(name);

        assert.partialDeepStrictEqual(await finished(id), {
          state: "succeeded",
          attempts: [{ error: { code: "container_lost" } }],
        });
        assert.match(storyOf(name), story);
      });
    }
  });

  describe("container jobs, one at a time", () => {
    it("are replaced when their worker's pod dies", async () => {
      const { shell, recorded, open, finished, settled } = installation();
      const id = await start(sh(hold("orphan")), 2);
      await recorded("begin:orphan");

      await shell(`kubectl delete pods ${WORKERS} --now`);
      await recorded("begin:orphan", 2);
      await open("orphan");

      assert.equal((await finished(id)).state, "succeeded");
      assert.match(storyOf("orphan"), IN_TURN);
      await settled();
    });

    it("fail when a quota refuses their pod", async (t) => {
      const { shell } = installation();
      await shell(`
        kubectl create quota full -n jobs --hard=pods=0
        kubectl wait quota/full -n jobs --for=jsonpath={.status.hard.pods}=0`);
      t.after(() => shell("kubectl delete quota full -n jobs"));

      const { error } = await run({ startTimeoutMs: 10_000 });

      assert.match(error?.message ?? "", /has no pod; see the events/);
      assert.match(await shell("kubectl get events -n jobs"), /exceeded quota/);
    });

    it("leave no Job, pod or Secret behind", () =>
      eventually(
        "an empty namespace",
        async () => (await installation().shell("kubectl get jobs,pods,secrets -n jobs")) === "",
      ));
  });
}
