/** The Compose files, with Compose itself on Podman's socket. Grafana is not started: its queries are sent to Prometheus. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { z } from "zod";

import type { Podman } from "../a-podman.ts";
import { condaProgram, lacksCondaPrograms } from "../conda-program.ts";
import { aStage } from "../stage.ts";
import {
  aNetwork,
  eventually,
  MACHINE_PROGRAMS,
  postgresScript,
  prometheusCommand,
  succeeds,
} from "./a-network.ts";
import { BASE_IMAGE } from "./an-image.ts";
import { anOperator, GENERATED_KEY, type Operator } from "./an-operator.ts";
import { panelQueries } from "./documented.ts";

const Service = z.object({
  image: z.string(),
  build: z.object({ context: z.string(), dockerfile: z.string() }).optional(),
  volumes: z.array(z.object({ type: z.string(), source: z.string() })).default([]),
});
const Project = z.object({ services: z.record(z.string(), Service) });

export function describeCompose(podman: () => Podman): void {
  const compose = ({ shell }: Operator, args: string): Promise<string> =>
    shell(`${condaProgram("docker-compose")} --profile demo ${args}`, {
      DOCKER_HOST: `unix://${podman().socket}`,
      BATON_SECRETS_KEY: GENERATED_KEY,
    });

  describe("with Compose", { skip: lacksCondaPrograms("docker-compose") }, () => {
    for (const [file, images] of [
      ["compose.yaml", ["baton"]],
      ["compose.ha.yaml", ["baton", "baton-patroni"]],
    ] as const) {
      it(`has a valid ${file} that builds each image once, from files that exist`, async () => {
        const operator = await anOperator(podman());

        const config = await compose(
          operator,
          `-f "$(realpath deploy/${file})" config --format json`,
        );

        const services = Object.values(Project.parse(JSON.parse(config)).services);
        const built = services.flatMap(({ build, image }) => (build === undefined ? [] : [image]));
        assert.deepEqual(built.toSorted(), images);
        const missing = services
          .flatMap(({ build, volumes }) => [
            ...(build === undefined ? [] : [path.join(build.context, build.dockerfile)]),
            ...volumes.flatMap(({ type, source }) => (type === "bind" ? [source] : [])),
          ])
          .filter((needed) => !existsSync(needed));
        assert.deepEqual(missing, []);
      });
    }

    it("runs the demo, has data for every query of the dashboard, and stops gracefully", async (t) => {
      const network = await aNetwork(aStage(t), podman());
      const operator = await anOperator(podman());
      const placed = `network_mode: "${network.mode}", ports: !reset []`;
      const joined = `${placed}, volumes: ["${network.hostsVolume}"]`;
      const ofMachine = `${placed}, image: ${BASE_IMAGE}, volumes: ["${network.hostsVolume}", "${MACHINE_PROGRAMS}"]`;
      writeFileSync(
        path.join(operator.directory, "override.yaml"),
        `services:
          postgres: { ${ofMachine}, user: node, command: ${JSON.stringify(["sh", "-c", postgresScript().replaceAll("$", "$$$$")])} }
          prometheus: { ${ofMachine}, command: ${JSON.stringify(prometheusCommand())} }
          server: { ${joined} }
          worker: { ${joined} }
          demo: { ${joined} }`,
      );
      const files = '-f "$(realpath deploy/compose.yaml)" -f override.yaml';

      await compose(operator, `${files} up --detach --no-build postgres prometheus`);
      // Podman leaves the timing of health checks to systemd.
      await eventually("a healthy PostgreSQL", () =>
        succeeds(podman().cli("healthcheck", "run", "baton-postgres-1")),
      );
      await compose(operator, `${files} up --detach --no-build demo`);

      const sleeps = 'baton_worker_jobs_total{type="test_sleep",status="succeeded"}';
      for (const query of [sleeps, ...panelQueries()]) {
        await eventually(`data for ${query}`, async () =>
          ((await network.query(query)) ?? []).some(Number.isFinite),
        );
      }
      assert.deepEqual(await network.query("up"), [1, 1]);
      await operator.shell(
        "echo 0123456789 | podman exec -i baton-server-1 baton secrets set key --all-tasks",
      );
      await compose(operator, `${files} stop demo worker server`);
      const containers = ["baton-demo-1", "baton-worker-1", "baton-server-1"];
      const exitCodes = await podman().cli(
        "inspect",
        "--format={{.State.ExitCode}}",
        ...containers,
      );
      assert.deepEqual(exitCodes.split("\n"), ["143", "0", "0"]);
    });
  });
}
