/** Debian's nginx on loopback. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { chmod, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { installPackage } from "../packages/server/test/install-package.ts";
import { until } from "../packages/server/test/until.ts";
import type { Stage } from "./stage.ts";

const NGINX = "/usr/sbin/nginx";

/** Installs it where that is possible. @returns why tests are skipped */
export function lacksNginx(): string | false {
  if (!existsSync(NGINX)) installPackage("nginx");
  return existsSync(NGINX) ? false : "nginx is not installed: apt-get install nginx";
}

/** The configurations in docs/deploying.md: for gRPC, then for HTTP. */
export async function documentedBlocks(): Promise<readonly string[]> {
  const page = await readFile(new URL("../docs/deploying.md", import.meta.url), "utf8");
  return [...page.matchAll(/```nginx.*\n([^`]+)```/g)].map(([, block = ""]) => block);
}

/** Starts nginx with this part of its `http` block. Resolves when it listens. */
export async function aNginx(stage: Stage, block: string): Promise<void> {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-nginx-"));
  stage.after(() => rm(directory, { recursive: true }));
  await chmod(directory, 0o711);
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${name};`,
  );
  await writeFile(
    path.join(directory, "nginx.conf"),
    `daemon off; pid nginx.pid; events {} http { access_log off; ${paths.join(" ")} ${block} }`,
  );
  const options = ["-p", directory, "-c", "nginx.conf", "-e", "error.log"];
  const nginx = spawn(NGINX, options, { stdio: "inherit" });
  const exited = once(nginx, "exit");
  stage.after(() => (nginx.kill() ? exited : undefined));
  await until(async () => {
    assert.equal(nginx.exitCode, null, "nginx has ended");
    // Written after its ports are open.
    return existsSync(path.join(directory, "nginx.pid"));
  });
}
