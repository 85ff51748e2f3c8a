/** A real S3 server on loopback, and a proxy that can cut it off. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { request as httpRequest } from "node:http";
import { devNull, tmpdir } from "node:os";
import path from "node:path";

import { S3 } from "@aws-sdk/client-s3";

import { condaProgram } from "../../../../test/conda-program.ts";
import { localServer } from "../../../tasks/test/local-server.ts";
import { freePort } from "../../src/local-cluster/free-ports.ts";
import { aProgramLog } from "../program-log.ts";
import { until } from "../until.ts";

type Cleanup = { readonly after: (cleanup: () => unknown) => void };

export const BUCKET = "values";
export const REGION = "us-east-1";
const CREDENTIALS = { accessKey: "test-access-key", secretKey: "test-secret-key" };

export interface Seaweedfs {
  readonly endpoint: string;
  readonly s3: S3;
}

/** Until the cleanup, the AWS default chain of this process finds the test's credentials and looks nowhere else. */
export function useTestCredentials(cleanup: Cleanup): void {
  const replace = (variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv => {
    const replaced = Object.entries(process.env).filter(([name]) => name.startsWith("AWS_"));
    for (const [name] of replaced) Reflect.deleteProperty(process.env, name);
    Object.assign(process.env, variables);
    return Object.fromEntries(replaced);
  };
  const original = replace({
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKey,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretKey,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  });
  cleanup.after(() => replace(original));
}

/** Resolves when {@link BUCKET} takes objects. Includes {@link useTestCredentials}. */
export async function aSeaweedfs(cleanup: Cleanup): Promise<Seaweedfs> {
  const weed = condaProgram("weed");
  useTestCredentials(cleanup);
  const home = await mkdtemp(path.join(tmpdir(), "baton-s3-"));
  cleanup.after(() => rm(home, { recursive: true, force: true }));
  const identities = [{ name: "test", credentials: [CREDENTIALS], actions: ["Admin"] }];
  await writeFile(path.join(home, "s3.json"), JSON.stringify({ identities }));
  const port = await freePort();
  const log = aProgramLog(path.join(home, "output.log"));
  const env = { HOME: home, TMPDIR: home, AWS_EC2_METADATA_DISABLED: "true" };
  const help = spawnSync(weed, ["server", "-h"], { env, encoding: "utf8", timeout: 60_000 });
  const flags = await flagsOf(home, port, help.stdout + help.stderr);
  const child = spawn(weed, ["server", ...flags], { cwd: home, env, stdio: log.stdio });
  const ended = once(child, "exit");
  cleanup.after(async () => {
    child.kill("SIGKILL");
    await ended;
  });

  const endpoint = `http://127.0.0.1:${port}`;
  const s3 = new S3({ endpoint, region: REGION, forcePathStyle: true });
  cleanup.after(() => s3.destroy());
  await until(async () => {
    assert.equal(child.exitCode, null);
    await s3.createBucket({ Bucket: BUCKET }).catch(() => undefined);
    return s3.putObject({ Bucket: BUCKET, Key: "ready", Body: Buffer.alloc(100_000) }).then(
      () => true,
      () => false,
    );
  }).catch((cause: unknown) => {
    throw new Error(`SeaweedFS did not start:\n${log.tail()}`, { cause });
  });
  return { endpoint, s3 };
}

/** @param help says which flags this version has */
async function flagsOf(home: string, s3Port: number, help: string): Promise<readonly string[]> {
  const flags = [
    ...["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", `-dir=${home}`],
    ...["-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0"],
    ...["-s3", `-s3.config=${home}/s3.json`, "-master.electionTimeout=1s"],
    ...[`-s3.localSocket=${home}/s3.sock`, `-filer.localSocket=${home}/filer.sock`],
  ];
  for (const part of ["master", "volume", "filer", "s3"]) {
    const port = part === "s3" ? s3Port : await freePort();
    flags.push(`-${part}.port=${port}`, `-${part}.port.grpc=${await freePort()}`);
  }
  const newer = { "s3.port.iceberg": 0, "s3.port.lance": 0, "grpc.localSocketDir": home };
  for (const [name, value] of Object.entries(newer)) {
    if (help.includes(name)) flags.push(`-${name}=${value}`);
  }
  return flags;
}

export interface CuttableProxy {
  readonly endpoint: string;
  /** While it is set, each request loses its connection. */
  isCut: boolean;
  /** Paths of the reads that were lost. */
  readonly lostReads: string[];
}

/** Passes the Host header on, which the signature covers. */
export async function aCuttableProxy(cleanup: Cleanup, target: string): Promise<CuttableProxy> {
  const server = await localServer((request, response): void => {
    const { method, headers, url = "/" } = request;
    if (proxy.isCut) {
      if (method === "GET") proxy.lostReads.push(url);
      request.socket.destroy();
      return;
    }
    const upstream = httpRequest(target, { method, headers, path: url }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    request.pipe(upstream.on("error", () => response.destroy()));
  });
  cleanup.after(() => server[Symbol.asyncDispose]());
  const proxy: CuttableProxy = { endpoint: server.origin, isCut: false, lostReads: [] };
  return proxy;
}
