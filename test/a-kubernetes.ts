/**
 * A real kube-apiserver with etcd on loopback. It validates, admits and authorizes (RBAC). There is no controller, scheduler or
 * kubelet: a Job makes no Pod, a Pod never starts, and a namespace has no default service account.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { freePorts } from "../packages/server/src/local-cluster/free-ports.ts";
import { aProgramLog } from "../packages/server/test/program-log.ts";
import { condaProgram, lacksCondaPrograms } from "./conda-program.ts";
import type { Stage } from "./stage.ts";
import { until } from "./until.ts";

const START_MS_MAX = 10 * 60_000;

export interface Kubernetes {
  /** `https://address:port` */
  readonly origin: string;
  /** File with the certificate that clients must trust. */
  readonly certificateFile: string;
  /** Bearer token of an administrator. */
  readonly token: string;
  /** File that makes a client an administrator. */
  readonly kubeconfig: string;
  /** Runs kubectl as an administrator. @returns its stdout @throws AssertionError with its stderr if it fails */
  kubectl(args: readonly string[], input?: string): string;
  /** Writes a file that makes a client this service account, which must exist. @returns its path */
  kubeconfigOf(namespace: string, serviceAccount: string): string;
}

/** Where the programs run. */
export interface Host {
  readonly address: string;
  /** @returns the program and the arguments that run a command there */
  readonly enter: (program: string, args: readonly string[]) => [string, readonly string[]];
}

const LOOPBACK: Host = { address: "127.0.0.1", enter: (program, args) => [program, args] };

/** @returns why tests are skipped */
export function lacksKubernetes(): string | false {
  return lacksCondaPrograms("etcd", "kube-apiserver", "kubectl");
}

/** Resolves when the API server is ready. After the test it is killed and its data are removed. */
export async function aKubernetes(
  stage: Pick<Stage, "after">,
  host = LOOPBACK,
): Promise<Kubernetes> {
  const directory = mkdtempSync(path.join(tmpdir(), "baton-kubernetes-"));
  stage.after(() => rmSync(directory, { recursive: true, force: true }));
  const write = (name: string, content: string | Buffer): string => {
    writeFileSync(path.join(directory, name), content);
    return path.join(directory, name);
  };
  const log = aProgramLog(path.join(directory, "log"));
  const start = (program: "etcd" | "kube-apiserver", flags: Readonly<Record<string, string>>) => {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const child = spawn(...host.enter(condaProgram(program), args), { stdio: log.stdio });
    const exited = once(child, "exit");
    stage.after(() => (child.kill("SIGKILL") ? exited : undefined));
    return child;
  };

  const [port, etcdPort, peerPort] = await freePorts(3);
  const origin = `https://${host.address}:${port}`;
  const etcdOrigin = `http://127.0.0.1:${etcdPort}`;
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const keyFile = write("accounts.key", privateKey.export({ type: "pkcs1", format: "pem" }));
  const children = [
    start("etcd", {
      "data-dir": path.join(directory, "etcd"),
      "listen-client-urls": etcdOrigin,
      "advertise-client-urls": etcdOrigin,
      "listen-peer-urls": `http://127.0.0.1:${peerPort}`,
    }),
    start("kube-apiserver", {
      "etcd-servers": etcdOrigin,
      "bind-address": host.address,
      "advertise-address": host.address,
      // It would refuse to publish a loopback address.
      "endpoint-reconciler-type": host === LOOPBACK ? "none" : "lease",
      "kubelet-preferred-address-types": "InternalIP",
      "secure-port": String(port),
      "cert-dir": directory,
      "authorization-mode": "RBAC",
      "token-auth-file": write("tokens.csv", `${token},admin,admin,system:masters\n`),
      "service-account-issuer": origin,
      "service-account-key-file": keyFile,
      "service-account-signing-key-file": keyFile,
      "service-cluster-ip-range": "10.0.0.0/24",
    }),
  ];

  const certificateFile = path.join(directory, "apiserver.crt");
  const writeKubeconfig = (name: string, bearer: string, namespace: string): string =>
    write(
      `${namespace}.${name}.kubeconfig`,
      JSON.stringify({
        apiVersion: "v1",
        kind: "Config",
        clusters: [{ name, cluster: { server: origin, "certificate-authority": certificateFile } }],
        users: [{ name, user: { token: bearer } }],
        contexts: [{ name, context: { cluster: name, user: name, namespace } }],
        "current-context": name,
      }),
    );
  const kubeconfig = writeKubeconfig("system-admin", token, "default");
  const run = (args: readonly string[], input = "") =>
    spawnSync(
      ...host.enter(condaProgram("kubectl"), [
        `--kubeconfig=${kubeconfig}`,
        `--cache-dir=${directory}/cache`,
        ...args,
      ]),
      { input, encoding: "utf8" },
    );
  const kubectl: Kubernetes["kubectl"] = (args, input) => {
    const { status, stdout, stderr } = run(args, input);
    assert.equal(status, 0, `kubectl ${args.join(" ")}: ${stderr}`);
    return stdout;
  };

  // Before the time limit begins.
  condaProgram("kubectl");
  // The namespace is created after the server reports that it is ready.
  for (const resource of ["/readyz", "/api/v1/namespaces/default"]) {
    await until(`${resource} of the API server`, START_MS_MAX, () => {
      for (const child of children) assert.equal(child.exitCode, null, log.tail());
      return run(["get", "--raw", resource]).status === 0 || undefined;
    });
  }
  return {
    origin,
    certificateFile,
    token,
    kubeconfig,
    kubectl,
    kubeconfigOf: (namespace, serviceAccount) => {
      const bearer = kubectl(["create", "token", serviceAccount, "--namespace", namespace]);
      return writeKubeconfig(serviceAccount, bearer.trim(), namespace);
    },
  };
}
