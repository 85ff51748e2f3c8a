/** Debian's container registry on loopback, with a password. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { installPackage } from "../../packages/server/test/install-package.ts";
import { until } from "../../packages/server/test/until.ts";
import type { Stage } from "../stage.ts";

const REGISTRY = "/usr/bin/docker-registry";

export const CREDENTIALS = { username: "baton", password: "registry-password" };
/** The same, with bcrypt. */
const HTPASSWD = "baton:$2b$04$b3p0gelvgPg6STP.8MB8R.5ZcMoauWB6BCdeqwMlggLQWuh/M6F62";

/** Installs it where that is possible. @returns why tests are skipped */
export function lacksRegistry(): string | false {
  if (!existsSync(REGISTRY)) installPackage("docker-registry");
  return !existsSync(REGISTRY) && "no registry is installed: apt-get install docker-registry";
}

/** @returns `host:port` */
export async function aRegistry(stage: Stage): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-registry-"));
  stage.after(() => rm(directory, { recursive: true }));
  const addr = `127.0.0.1:${(await freePorts(1)).join()}`;
  const registry = spawn(...(await registryCommand(directory, addr)), { stdio: "ignore" });
  const exited = once(registry, "exit");
  stage.after(() => (registry.kill() ? exited : undefined));
  await until(async () => {
    assert.equal(registry.exitCode, null, "the registry has ended");
    return (
      (await fetch(`http://${addr}/`, { method: "HEAD" }).catch(() => undefined)) !== undefined
    );
  });
  return addr;
}

/** Writes its settings. @returns the program and its arguments */
export async function registryCommand(
  directory: string,
  addr: string,
): Promise<[string, string[]]> {
  const config = {
    version: "0.1",
    http: { addr },
    storage: { filesystem: { rootdirectory: directory } },
    auth: { htpasswd: { realm: "test", path: path.join(directory, "htpasswd") } },
  };
  const file = path.join(directory, "registry.yml");
  await writeFile(config.auth.htpasswd.path, HTPASSWD);
  await writeFile(file, JSON.stringify(config));
  return [REGISTRY, ["serve", file]];
}
