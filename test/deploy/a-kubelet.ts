/** Plays the controllers and the kubelet: runs one pod of a Deployment with Podman, as the API server has stored it. */
import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import path from "node:path";

import { z } from "zod";

import type { Kubernetes } from "../a-kubernetes.ts";
import type { Network } from "./a-network.ts";

const Texts = z.record(z.string(), z.string());
const Probe = z.object({
  httpGet: z.object({ path: z.string(), port: z.string(), scheme: z.string() }),
});
const Variable = z.union([
  z.object({ name: z.string(), value: z.string() }),
  z.object({
    name: z.string(),
    valueFrom: z.object({ secretKeyRef: z.object({ name: z.string(), key: z.string() }) }),
  }),
]);
const Container = z.object({
  image: z.string(),
  args: z.array(z.string()),
  env: z.array(Variable),
  ports: z.array(z.object({ name: z.string(), containerPort: z.number() })),
  volumeMounts: z.array(z.object({ name: z.string(), mountPath: z.string() })),
  securityContext: z.object({ readOnlyRootFilesystem: z.boolean() }),
  startupProbe: Probe,
  livenessProbe: Probe,
  readinessProbe: Probe,
});
const Volume = z.object({
  name: z.string(),
  configMap: z.object({ name: z.string() }).optional(),
  secret: z
    .object({
      secretName: z.string(),
      items: z.array(z.object({ key: z.string(), path: z.string() })),
    })
    .optional(),
});
const Template = z.object({
  metadata: z.object({ labels: Texts }),
  spec: z.object({
    terminationGracePeriodSeconds: z.number(),
    securityContext: z.object({ runAsUser: z.number(), runAsGroup: z.number() }),
    containers: z.tuple([Container]),
    volumes: z.array(Volume),
  }),
});

export interface Pod {
  readonly container: string;
  /** Has a directory for each volume, by its name. */
  readonly volumes: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The number of a named port. */
  port(name: string): number | undefined;
  /** Whether a probe succeeds now. */
  passes(probe: "startupProbe" | "livenessProbe" | "readinessProbe"): Promise<boolean>;
  /** Stops it within its grace period. @returns its exit code */
  delete(): Promise<number>;
}

export interface KubeletOptions {
  readonly kubernetes: Kubernetes;
  readonly network: Network;
  /** For the files of volumes. */
  readonly directory: string;
}

/** @throws AssertionError if the API server does not admit the pod to the namespace `default` */
export async function startPod(options: KubeletOptions, deployment: string): Promise<Pod> {
  const { kubernetes, network } = options;
  const read = (kind: string, name: string, field: string): object =>
    z
      .looseObject({})
      .parse(JSON.parse(kubernetes.kubectl(["get", kind, name, `-o=jsonpath={${field}}`])));
  const secret = (name: string, key: string): string => {
    const value = Texts.parse(read("secret", name, ".data"))[key];
    assert.ok(value !== undefined, `The Secret ${name} has no key ${key}.`);
    return Buffer.from(value, "base64").toString();
  };

  const template = read("deployment", deployment, ".spec.template");
  const pod = { ...template, apiVersion: "v1", kind: "Pod", metadata: { name: deployment } };
  kubernetes.kubectl(["create", "--dry-run=server", "-f", "-"], JSON.stringify(pod));
  const { metadata, spec } = Template.parse(template);
  const [{ env, volumeMounts, securityContext, image, args, ports, ...probes }] = spec.containers;

  const variables = env.map((variable) => {
    if ("value" in variable) return `--env=${variable.name}=${variable.value}`;
    const { name, key } = variable.valueFrom.secretKeyRef;
    return `--env=${variable.name}=${secret(name, key)}`;
  });
  const volumes = mkdtempSync(path.join(options.directory, "volumes-"));
  const mounts = volumeMounts.map(({ name, mountPath }) => {
    const volume = Volume.parse(spec.volumes.find((candidate) => candidate.name === name));
    const directory = path.join(volumes, name);
    mkdirSync(directory);
    chmodSync(directory, 0o777);
    const files = volume.configMap && read("configmap", volume.configMap.name, ".data");
    for (const [file, text] of Object.entries(Texts.parse(files ?? {}))) {
      writeFileSync(path.join(directory, file), text);
    }
    volume.secret?.items.forEach((item) => {
      writeFileSync(
        path.join(directory, item.path),
        secret(volume.secret?.secretName ?? "", item.key),
      );
    });
    return `--volume=${directory}:${mountPath}`;
  });
  const container = await network.run(
    `--user=${spec.securityContext.runAsUser}:${spec.securityContext.runAsGroup}`,
    `--read-only=${securityContext.readOnlyRootFilesystem}`,
    // Podman would add /tmp and others.
    "--read-only-tmpfs=false",
    ...["--cap-drop=all", "--security-opt=no-new-privileges", "--pull=never"],
    ...[...variables, ...mounts, image, ...args],
  );

  const port: Pod["port"] = (name) => ports.find((one) => one.name === name)?.containerPort;
  return {
    container,
    volumes,
    labels: metadata.labels,
    port,
    passes: async (probe) => {
      const { httpGet } = probes[probe];
      const url = `${httpGet.scheme}://pod:${port(httpGet.port)}${httpGet.path}`;
      return (await network.get(url)).status === 200;
    },
    delete: () => network.stop(container, spec.terminationGracePeriodSeconds),
  };
}
