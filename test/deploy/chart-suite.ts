/** The Helm chart: installed on a real API server, whose Deployments then run as containers. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { optionsFromEnvironment } from "@baton/tasks";
import { parse } from "yaml";
import { z } from "zod";

import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { aKubernetes, lacksKubernetes, type Kubernetes } from "../a-kubernetes.ts";
import type { Podman } from "../a-podman.ts";
import { condaProgram, lacksCondaPrograms } from "../conda-program.ts";
import { aStage } from "../stage.ts";
import { startPod, type Pod } from "./a-kubelet.ts";
import {
  aNetwork,
  DATABASE_URL,
  eventually,
  MACHINE_PROGRAMS,
  prometheusCommand,
  type Network,
} from "./a-network.ts";
import { BASE_IMAGE } from "./an-image.ts";
import { anOperator, GENERATED_KEY, type Operator } from "./an-operator.ts";
import { documentedBlock } from "./documented.ts";

const CHART = "deploy/helm/baton";

/** A task that runs until the test creates a file. */
const TASKS = `
  import { existsSync } from "node:fs";
  import { setTimeout } from "node:timers/promises";
  import { task } from "@baton/sdk";
  import { z } from "zod";
  enum Gate { Open = "/tmp/open" }
  export const gated = task({ name: "gated", input: z.null(), run: async () => {
    while (!existsSync(Gate.Open)) await setTimeout(50);
    return process.env.GREETING;
  } });`;
const WORKFLOW = '{ "name": "sum", "steps": { "sum": { "script": "20 + 22" } } }';
const VALUES = {
  config: { idempotency_ms: 172_800_000 },
  env: { GREETING: "overridden" },
  worker: {
    args: ["--built-in", "--tasks", "/tasks/tasks.ts"],
    env: { GREETING: "hello" },
    volumes: [{ name: "tasks", configMap: { name: "tasks" } }],
    volumeMounts: [{ name: "tasks", mountPath: "/tasks" }],
  },
};

const ServiceSpec = z.object({
  selector: z.record(z.string(), z.string()),
  ports: z.array(z.object({ port: z.number(), targetPort: z.string() })),
});
const RunnerSpec = z.object({
  serviceAccountName: z.string(),
  automountServiceAccountToken: z.literal(true),
  containers: z.tuple([
    z.object({ env: z.array(z.object({ name: z.string(), value: z.string().optional() })) }),
  ]),
});
const Role = z.object({ rules: z.array(z.unknown()) });
const Endpoint = z.object({
  port: z.string(),
  honorLabels: z.boolean(),
  relabelings: z.array(z.object({ targetLabel: z.string(), replacement: z.string() })),
});

export function describeChart(podman: () => Podman): void {
  describe("with Helm", { skip: lacksKubernetes() || lacksCondaPrograms("helm") }, () => {
    const cleanup = suiteCleanup();
    let kubernetes: Kubernetes;
    let operator: Operator;
    before(async () => {
      kubernetes = await aKubernetes(cleanup);
      operator = await anOperator(podman());
      await shell(`
        kubectl create serviceaccount default
        kubectl label namespace default pod-security.kubernetes.io/enforce=restricted`);
    });

    const shell = (script: string): Promise<string> =>
      operator.shell(script, {
        PATH: [condaProgram("helm"), condaProgram("kubectl")]
          .map((program) => path.dirname(program))
          .concat(podman().environment["PATH"] ?? [])
          .join(":"),
        KUBECONFIG: kubernetes.kubeconfig,
        DATABASE_URL,
        BATON_ADMIN_KEY: GENERATED_KEY,
        BATON_SECRETS_KEY: GENERATED_KEY,
      });
    const write = (file: string, text: string): void =>
      writeFileSync(path.join(operator.directory, file), text);
    const field = (resource: string, jsonPath: string): string =>
      kubernetes.kubectl(["get", resource, `-o=jsonpath={${jsonPath}}`]);

    it("passes helm lint, and installs without TLS by consent and as a release of only workers", async () => {
      await shell(`
        helm lint --strict ${CHART} --set tls.secretName=baton-tls
        helm install plain ${CHART} --set tls.allowUnencrypted=true
        helm install pool ${CHART} --set tls.allowUnencrypted=true,server.enabled=false,serviceName=plain`);

      const deployments = field("deployments", ".items[*].metadata.name");
      assert.equal(deployments, "plain-server plain-worker pool-worker");
      assert.equal(field("poddisruptionbudgets", ".items[*].metadata.name"), deployments);
      assert.match(field("deployment/pool-worker", "..env"), /"plain:9000"/);
    });

    it("lets workers run container jobs, in their namespace only", async () => {
      await shell(`
        kubectl create namespace jobs
        helm install runner ${CHART} --set 'tls.allowUnencrypted=true,worker.containers.images={a,b},worker.containers.namespace=jobs'`);

      const { serviceAccountName, containers } = RunnerSpec.parse(
        JSON.parse(field("deployment/runner-worker", ".spec.template.spec")),
      );
      const variables = containers[0].env.map(({ name, value }) => [name, value] as const);
      assert.partialDeepStrictEqual(optionsFromEnvironment(Object.fromEntries(variables)), {
        container: {
          allowedImages: ["a", "b"],
          installation: "default.runner",
          kubernetes: { namespace: "jobs" },
        },
      });
      const { rules } = Role.parse(parse(documentedBlock("containers.md", "kind: Role")));
      const role = await shell("kubectl get role default-runner-worker -n jobs -o json");
      assert.deepEqual(Role.parse(JSON.parse(role)).rules, rules);
      const canI = `kubectl --kubeconfig ${kubernetes.kubeconfigOf("default", serviceAccountName)} auth can-i create jobs`;
      assert.equal(await shell(`${canI} -n jobs; ${canI} -n default || true`), "yes\nno");
    });

    for (const [values, message] of [
      ["worker.containers.images={a},worker.containers.namespace=default", /another namespace/],
      ["worker.replica=3", /replica/],
      ["env.BATON_AUDIT_DAYS=30", /BATON_AUDIT_DAYS/],
      ["worker.autoscaling.enabled=true", /needs worker\.queues/],
      ["worker.autoscaling.enabled=true,worker.queues={a}", /needs podMonitor\.enabled/],
    ] as const) {
      it(`refuses ${values}`, async () => {
        await assert.rejects(shell(`helm template ${CHART} --set 'tls.secretName=a,${values}'`), {
          stderr: message,
        });
      });
    }

    it("runs jobs, drains, reports its backlog and outlives its database", async (t) => {
      const network = await aNetwork(aStage(t), podman());
      const kubelet = { kubernetes, network, directory: operator.directory };
      const postgres = await network.startPostgres();
      await podman().cli("tag", "baton", "registry.example.com/baton:0.7.0");
      write("tasks.ts", TASKS);
      write("values.json", JSON.stringify(VALUES));
      write("scaling.yaml", documentedBlock("deploying.md", "autoscaling:"));
      kubernetes.kubectl(["create", "-f", "-"], customResource("keda.sh/v1alpha1", "ScaledObject"));
      kubernetes.kubectl(
        ["create", "-f", "-"],
        customResource("monitoring.coreos.com/v1", "PodMonitor"),
      );
      await shell(`
        ${documentedBlock("deploying.md", "helm install")}
        kubectl create configmap tasks --from-file=tasks.ts
        kubectl wait --for=condition=established --timeout=5m customresourcedefinitions --all
        helm upgrade baton ${CHART} --reuse-values --values values.json --values scaling.yaml`);

      const server = await startPod(kubelet, "baton-server");
      const baton = (command: string): Promise<string> => operator.baton(server.container, command);
      await untilHealthy(server);
      const service = ServiceSpec.parse(JSON.parse(field("service/baton", ".spec")));
      assert.partialDeepStrictEqual(server.labels, service.selector);
      // The test's network has no Service that could translate ports.
      for (const { port, targetPort } of service.ports) assert.equal(server.port(targetPort), port);
      assert.equal((await network.get("https://baton:8080/ui/")).status, 200);
      assert.match(await baton("config"), /172800000/);
      await baton(
        `--version && echo '${WORKFLOW}' > /tmp/sum.json && baton workflows apply /tmp/sum.json`,
      );
      assert.match(await baton("runs start sum --wait"), /42/);

      const endpoint = Endpoint.parse(
        JSON.parse(field("podmonitor/baton-server", ".spec.podMetricsEndpoints[0]")),
      );
      write("prometheus.yml", scrapeConfig(endpoint, server));
      await network.run(
        ...[`--volume=${MACHINE_PROGRAMS}`, `--volume=${operator.directory}:/etc/prometheus:ro`],
        ...[BASE_IMAGE, ...prometheusCommand()],
      );
      const query = field("scaledobject/baton-worker", ".spec.triggers[0].metadata.query");
      await untilBacklog(network, query, [0]);

      await shell(
        documentedBlock("deploying.md", "kubectl exec").replace(
          "kubectl rollout status deploy/baton-server\nkey=$(kubectl exec deploy/baton-server --",
          `key=$(podman exec ${server.container}`,
        ),
      );
      const worker = await startPod(kubelet, "baton-worker");
      await untilHealthy(worker);
      const job = await baton("submit gated");
      await eventually("the job's start", async () =>
        (await network.get("http://worker:9091/metrics")).body.includes("jobs_active 1"),
      );
      const deleted = worker.delete();
      await eventually("the drain", async () => !(await worker.passes("readinessProbe")));
      await baton("submit gated && baton submit gated --queue other");
      await untilBacklog(network, query, [2]);
      await baton("pause queue default");
      await untilBacklog(network, query, [1]);
      assert.ok(await worker.passes("livenessProbe"));
      writeFileSync(path.join(worker.volumes, "tmp/open"), "");
      assert.equal(await deleted, 0);
      assert.match(await baton(`status ${job} --json`), /"attempt":1,.*"result":"hello"/);

      await podman().cli("kill", postgres);
      await eventually("an unready server", async () => !(await server.passes("readinessProbe")));
      assert.ok((await server.passes("livenessProbe")) && (await server.passes("startupProbe")));
      await podman().cli("kill", server.container);
      await untilBacklog(network, query, []);
    });
  });
}

async function untilHealthy(pod: Pod): Promise<void> {
  for (const probe of ["startupProbe", "readinessProbe", "livenessProbe"] as const) {
    await eventually(probe, () => pod.passes(probe));
  }
}

function untilBacklog(network: Network, query: string, values: readonly number[]): Promise<void> {
  return eventually(`a backlog of [${values.join()}]`, async () =>
    isDeepStrictEqual(await network.query(query), values),
  );
}

/** What the Prometheus Operator makes of a PodMonitor, for a pod in a namespace of another name than Baton's. */
function scrapeConfig(endpoint: z.infer<typeof Endpoint>, pod: Pod): string {
  const scrape = {
    job_name: "pods",
    honor_labels: endpoint.honorLabels,
    static_configs: [
      { targets: [`127.0.0.2:${pod.port(endpoint.port)}`], labels: { namespace: "of-the-pod" } },
    ],
    relabel_configs: endpoint.relabelings.map(({ targetLabel, replacement }) => ({
      target_label: targetLabel,
      replacement,
    })),
  };
  return JSON.stringify({ global: { scrape_interval: "1s" }, scrape_configs: [scrape] });
}

/** Makes the API server store a kind of another program, without checking its fields. */
function customResource(apiVersion: string, kind: string): string {
  const [group, name] = apiVersion.split("/");
  const plural = `${kind.toLowerCase()}s`;
  const schema = {
    openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
  };
  const versions = [{ name, served: true, storage: true, schema }];
  return JSON.stringify({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: { group, names: { kind, plural }, scope: "Namespaced", versions },
  });
}
