/** The `docker run` of docs/deploying.md, and the systemd units. The image has Baton where the units expect it. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import type { Podman } from "../a-podman.ts";
import { lacksProgram } from "../debian-program.ts";
import { aStage } from "../stage.ts";
import { aNetwork, eventually, MACHINE_PROGRAMS, type Network } from "./a-network.ts";
import { anOperator, GENERATED_KEY } from "./an-operator.ts";
import { documentedBlock, ROOT } from "./documented.ts";

const UNITS = path.join(ROOT, "deploy/systemd");

export function describeServices(podman: () => Podman): void {
  /** A machine with PostgreSQL and `baton.env`. */
  async function aMachine(t: TestContext) {
    const network = await aNetwork(aStage(t), podman());
    const operator = await anOperator(podman());
    const write = (file: string, text: string): void =>
      writeFileSync(path.join(operator.directory, file), text);
    const settings = documentedBlock("deploying.md", "BATON_PROFILE=");
    // The PostgreSQL of this test has no TLS.
    const withoutTls = settings.replace("@db.internal/baton", "$&?sslmode=disable");
    write("baton.env", withoutTls.replaceAll("GENERATED_KEY", GENERATED_KEY));
    await network.startPostgres();
    return { network, operator, write };
  }

  describe("with docker run", () => {
    it("serves, and stops gracefully", async (t) => {
      const { network, operator } = await aMachine(t);
      const command = documentedBlock("deploying.md", "docker run")
        .replace("docker run", `podman run --network=${network.mode} -v ${network.hostsVolume}`)
        .replace("-v /etc/baton/tls", `-v ${operator.directory}`)
        .replaceAll(/-p \S+/g, "");

      const server = await operator.shell(command);

      await untilReady(network, "https://baton:8080");
      assert.match((await network.get("https://baton:8080/ui/")).body, /<script/);
      assert.match((await network.get("https://baton:8080/docs/")).body, /The Baton manual/);
      assert.equal(await network.stop(server, 75), 0);
    });

    it("starts its embedded PostgreSQL in a data directory that is named", async (t) => {
      const network = await aNetwork(aStage(t), podman());
      const open = ["--env=BATON_HOST=0.0.0.0", "--env=BATON_ALLOW_UNAUTHENTICATED=true"];

      const server = await network.run(
        ...open,
        "--env=BATON_DATA_DIRECTORY=/home/node/.baton",
        "baton",
      );

      await untilReady(network, "http://server:8080");
      assert.equal(await network.stop(server, 75), 0);
    });

    it("can be extended by a package that imports the SDK", async () => {
      const { shell } = await anOperator(podman());
      const dockerfile = documentedBlock("deploying.md", "FROM baton").replace(
        /RUN (.*) my-plugin/,
        "COPY plugin.tgz /tmp/\nRUN $1 --offline /tmp/plugin.tgz",
      );
      const manifest = {
        name: "my-plugin",
        version: "1.0.0",
        exports: "./index.mjs",
        peerDependencies: { "@baton/sdk": "*" },
      };

      const printed = await shell(`
        mkdir package && touch tasks.ts
        echo '${JSON.stringify(manifest)}' > package/package.json
        echo 'export { task } from "@baton/sdk";' > package/index.mjs
        tar czf plugin.tgz package
        echo '${dockerfile}' > Dockerfile
        podman build --quiet --pull=never --network=none --layers=false --tag=extended . >&2
        podman run --rm --entrypoint=node extended -e 'console.log(typeof (await import("my-plugin")).task)'`);

      assert.equal(printed, "function");
    });

    it("ends at a SIGTERM that arrives before Baton listens for it", async () => {
      const options = "--env=NODE_OPTIONS=--import=data:text/javascript,console.log(1);for(;;);";
      const container = await podman().cli("run", "--detach", options, "baton", "worker");
      await eventually("Node", async () => (await podman().cli("logs", container)) !== "");

      await podman().cli("stop", "--time=30", container);

      assert.equal(await podman().cli("wait", container), String(128 + 15));
    });
  });

  describe("as systemd units", { skip: lacksProgram("systemd-analyze", "systemd") }, () => {
    it("passes systemd-analyze verify without a warning", async () => {
      const verify = "systemd-analyze verify /units/*.service 2>&1";
      const mounts = [`--volume=${MACHINE_PROGRAMS}`, `--volume=${UNITS}:/units:ro`];
      const options = ["--rm", "--user=0", "--entrypoint=sh", ...mounts];

      assert.equal(await podman().cli("run", ...options, "baton", "-c", verify), "");
    });

    it("runs a job by their ExecStart, and stops within their timeouts", async (t) => {
      const { network, operator, write } = await aMachine(t);
      const start = async (unit: string) => {
        const text = readFileSync(path.join(UNITS, unit), "utf8");
        const value = (key: string): string =>
          new RegExp(`^${key}=(.*)`, "m").exec(text)?.[1] ?? "";
        const container = await network.run(
          `--env-file=${value("EnvironmentFile").replace("/etc/baton", operator.directory)}`,
          `--workdir=${value("WorkingDirectory")}`,
          `--volume=${operator.directory}:/etc/baton/tls:ro`,
          // A system user, with the file system of ProtectSystem=strict and PrivateTmp.
          ...["--user=999", "--read-only", "--read-only-tmpfs=false", "--tmpfs=/tmp"],
          ...["--entrypoint=sh", "baton", "-c", `exec ${value("ExecStart")}`],
        );
        return { container, stop: () => network.stop(container, Number(value("TimeoutStopSec"))) };
      };
      const server = await start("baton.service");
      await untilReady(network, "https://baton:8080");
      const admin = (command: string): Promise<string> =>
        operator.baton(
          server.container,
          `${command} --address baton:9000 --ca-file /etc/baton/tls/ca.crt`,
        );
      const key = await admin("keys create workers --role app-worker@baton");
      const settings = documentedBlock("deploying.md", "WORKER_KEY").replace("WORKER_KEY", key);
      write("worker.env", `${settings}WORKER_OPTIONS=--queues night --metrics-host 0.0.0.0\n`);
      const worker = await start("baton-worker.service");
      await untilReady(network, "http://worker:9091");

      const result = await admin("submit echo 42 --queue night --wait");

      assert.equal(result, "42");
      assert.deepEqual([await worker.stop(), await server.stop()], [0, 0]);
    });
  });
}

function untilReady(network: Network, origin: string): Promise<void> {
  return eventually(origin, async () => (await network.get(`${origin}/ready`)).status === 200);
}
