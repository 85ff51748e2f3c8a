/** Baton on a cluster, installed with the commands of docs/deploying.md, beside a PostgreSQL and a ledger. */
import { globSync, readFileSync } from "node:fs";
import path from "node:path";

import { z } from "zod";

import { BUSYBOX_IMAGE, type Podman } from "../../a-podman.ts";
import type { Stage } from "../../stage.ts";
import { DATABASE_URL, eventually } from "../a-network.ts";
import { anOperator, GENERATED_KEY } from "../an-operator.ts";
import { documentedBlock } from "../documented.ts";
import { aCluster, type Cluster } from "./a-cluster.ts";

export const CHART = "deploy/helm/baton";
export const REGISTRY = "127.0.0.1:5000";
export const SERVERS = "--selector=app.kubernetes.io/component=server";
export const WORKERS = "--selector=app.kubernetes.io/component=worker";

/** The default requests fill two cores, which leaves no room for a rollout. */
const resources = { requests: { cpu: "200m" } };
const VALUES = {
  server: { resources },
  worker: {
    resources,
    args: ["--built-in", "--tasks", "/programs/tasks-program.ts"],
    volumes: [{ name: "programs", configMap: { name: "programs" } }],
    volumeMounts: [{ name: "programs", mountPath: "/programs" }],
    containers: { images: [BUSYBOX_IMAGE, `${REGISTRY}/tools/*`], namespace: "jobs" },
  },
};

const Failure = z.object({ code: z.string(), message: z.string() }).nullable();
const Job = z.object({
  state: z.string(),
  result: z.unknown().optional(),
  error: Failure,
  finishedAt: z.string().nullable(),
  attempts: z.array(z.object({ outcome: z.string().nullable(), error: Failure })),
});

export interface Installation extends Cluster {
  readonly image: string;
  /** Calls the REST API through the Service; with a body, by POST. */
  readonly api: (route: string, body?: object) => Promise<unknown>;
  /** @returns the job's id */
  readonly submit: (task: string, input: unknown, options?: object) => Promise<string>;
  readonly finished: (id: string) => Promise<z.infer<typeof Job>>;
  /** The lines of ledger-program.ts that contain a text. */
  readonly ledger: (text: string) => readonly string[];
  readonly recorded: (text: string, count?: number) => Promise<void>;
  /** Lets the callers go on that the ledger holds under a name. */
  readonly open: (name: string) => Promise<unknown>;
  readonly postgres: (action: "start" | "stop") => Promise<unknown>;
  /** Waits until the chart's five pods are up to date and ready, and all older ones are gone. */
  readonly settled: () => Promise<void>;
}

/** @param podman has the image `baton` */
export async function anInstallation(
  stage: Pick<Stage, "after">,
  podman: Podman,
): Promise<Installation> {
  const cluster = await aCluster(stage, podman);
  const { machine, shell } = cluster;
  const ledgerFile = machine.write("ledger", "");
  machine.start(process.execPath, [
    `${import.meta.dirname}/ledger-program.ts`,
    ledgerFile,
    machine.address,
  ]);
  const postgres = await aPostgres(cluster);
  await shell(`cp -a ${(await anOperator(podman)).directory}/* .`);
  const version = await shell(`helm show chart ${CHART} | sed -n 's/^appVersion: //p'`);
  const image = `registry.example.com/baton:${version}`;
  await podman.cli("tag", "baton", image);
  await cluster.load(image);

  await shell(`
    kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
    DATABASE_URL=${DATABASE_URL} BATON_ADMIN_KEY=${GENERATED_KEY} BATON_SECRETS_KEY=${GENERATED_KEY}
    ${documentedBlock("deploying.md", "helm install")}
    ${documentedBlock("deploying.md", "kubectl exec")}
    kubectl create namespace jobs
    kubectl label namespace jobs pod-security.kubernetes.io/enforce=baseline
    kubectl create configmap programs --from-file=${import.meta.dirname}/{tasks,load}-program.ts
    kubectl wait pods ${WORKERS} --for=condition=Ready --timeout=10m
    kubectl delete deployments --all
    helm upgrade baton ${CHART} --reuse-values --values ${machine.write("values.json", VALUES)}`);
  const settled = async (): Promise<void> => {
    await shell("for role in server worker; do kubectl rollout status deploy/baton-$role; done");
    await eventually("five ready pods", async () => {
      const pods = await shell("kubectl get pods -l app.kubernetes.io/instance=baton --no-headers");
      return /^(?:\S+ +1\/1 +Running .*\n){5}$/.test(`${pods}\n`);
    });
  };
  await settled();

  const service = await shell("kubectl get service baton -o jsonpath={.spec.clusterIP}");
  const api: Installation["api"] = async (route, body) =>
    JSON.parse(
      await shell(`curl -sS --fail-with-body --cacert ca.crt --resolve baton:8080:${service} --oauth2-bearer ${GENERATED_KEY} \
        'https://baton:8080/api/v1/${route}' ${body ? `--json @- <<'END'\n${JSON.stringify(body)}\nEND` : ""}`),
    );
  const ledger: Installation["ledger"] = (text) =>
    readFileSync(ledgerFile, "utf8")
      .split("\n")
      .filter((line) => line.includes(text));
  return {
    ...cluster,
    ...{ image, api, ledger, postgres, settled },
    submit: async (task, input, options) =>
      z.object({ id: z.string() }).parse(await api("jobs", { task, input, ...options })).id,
    async finished(id) {
      const read = async () => Job.parse(await api(`jobs/${id}`));
      await eventually(`the end of job ${id}`, async () => {
        await api(`jobs/${id}/result?waitMs=20000`);
        return (await read()).finishedAt !== null;
      });
      return read();
    },
    recorded: (text, count = 1) =>
      eventually(`${count} × ${text}`, async () => ledger(text).length >= count),
    open: (name) => shell(`curl -sS http://${machine.address}/note/open:${name}`),
  };
}

async function aPostgres({ shell, machine }: Cluster): Promise<Installation["postgres"]> {
  const [initdb = ""] = globSync("/usr/lib/postgresql/*/bin/initdb");
  const bin = `setpriv --reuid=postgres --regid=postgres --clear-groups ${path.dirname(initdb)}`;
  await shell(`
    install -d -o postgres data
    ${bin}/initdb -D data -U baton -A trust -E UTF8 --no-sync
    echo 'host all all samenet trust' >> data/pg_hba.conf
    echo 'create database baton' | ${bin}/postgres --single -D data postgres`);
  // POSIX shared memory would outlive the machine.
  const options = `-F -h ${machine.address} -k '' -c dynamic_shared_memory_type=sysv`;
  const control = (action: string) =>
    shell(`${bin}/pg_ctl -D data -l data/log -o "${options}" ${action}`);
  await control("start");
  return control;
}
