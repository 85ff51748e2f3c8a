/** Verdaccio, pypiserver and Debian's image registry on loopback. None of them has an upstream. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { hash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";

import { freePorts } from "../../../packages/server/src/local-cluster/free-ports.ts";
import { aDirectory } from "../../../packages/server/test/a-directory.ts";
import { emptyProject, run } from "../../../scripts/release/project.ts";
import type { Destinations } from "../../../scripts/release/publish/destinations.ts";
import { lacksPodman, type Podman } from "../../a-podman.ts";
import { lacksProgram } from "../../debian-program.ts";
import { lacksPython, pythonEnvironment } from "../../python-environment.ts";
import type { Stage } from "../../stage.ts";
import { until } from "../../until.ts";

export interface Registries {
  readonly destinations: Required<Destinations>;
  /** With the credentials, Podman's settings, and pnpm on the path. npm takes `@baton` from here. */
  readonly env: NodeJS.ProcessEnv;
  readonly secrets: readonly string[];
}

/** Installs what is needed where that is possible. @returns why tests are skipped */
export function lacksRegistries(): string | false {
  return (
    lacksPodman() || lacksPython() || lacksProgram("skopeo") || lacksProgram("docker-registry")
  );
}

export async function someRegistries(
  stage: Pick<Stage, "after">,
  podman: Podman,
): Promise<Registries> {
  const tools = emptyProject(aDirectory(stage), "registries");
  await run(tools, "npm", "install", "verdaccio@6", "pnpm@12");
  const python = pythonEnvironment({ packages: ["pypiserver==2.4.3", "passlib==1.7.4"] });
  const ports = await freePorts(3);
  const [npm = "", pypi = "", images = ""] = ports.map((port) => `127.0.0.1:${port}`);
  const password = randomUUID();
  const files = {
    "verdaccio.yaml": JSON.stringify({
      listen: npm,
      storage: "./npm",
      max_body_size: "100mb",
      auth: { htpasswd: { file: "./npm-users" } },
      packages: { "@baton/*": { access: "$all", publish: "$authenticated" } },
    }),
    "registry.yaml": JSON.stringify({
      version: "0.1",
      http: { addr: images },
      storage: { filesystem: { rootdirectory: `${tools.cwd}/images` } },
    }),
    "pypi-users": `ada:{SHA}${hash("sha1", password, "base64")}\n`,
    npmrc: `@baton:registry=http://${npm}/\n//${npm}/:_authToken=\${NPM_TOKEN}\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(tools.cwd, name), text);
  mkdirSync(path.join(tools.cwd, "wheels"));
  const serve = async (address: string, program: string, line: string): Promise<void> => {
    const child = spawn(program, line.split(" "), { ...tools, stdio: "ignore" });
    const exit = once(child, "exit");
    stage.after(() => child.kill("SIGKILL") && exit);
    await until(program, 120_000, () => {
      assert.equal(child.exitCode, null, `${program} ${line} has ended`);
      return fetch(`http://${address}/`, { method: "HEAD" }).catch(() => undefined);
    });
  };
  await serve(npm, "node_modules/.bin/verdaccio", "--config ./verdaccio.yaml");
  await serve(
    pypi,
    python,
    `-m pypiserver run -i 127.0.0.1 -p ${ports[1]} -P pypi-users --disable-fallback --hash-algo=sha256 wheels`,
  );
  await serve(images, "docker-registry", "serve registry.yaml");
  const token = await npmToken(npm, password);
  const { HOME: _home, PATH: systemPath, ...containers } = podman.environment;
  return {
    destinations: {
      npmRegistry: `http://${npm}/`,
      pypiUpload: `http://${pypi}/`,
      pypiIndex: `http://${pypi}/simple/`,
      image: `${images}/baton`,
    },
    env: {
      ...tools.env,
      ...containers,
      PATH: `${tools.cwd}/node_modules/.bin:${tools.env["PATH"]}:${systemPath}`,
      npm_config_globalconfig: `${tools.cwd}/npmrc`,
      NPM_TOKEN: token,
      TWINE_USERNAME: "ada",
      TWINE_PASSWORD: password,
    },
    secrets: [token, password],
  };
}

async function npmToken(address: string, password: string): Promise<string> {
  const response = await fetch(`http://${address}/-/user/org.couchdb.user:ada`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ name: "ada", password }),
  });
  const { token }: { readonly token: string } = JSON.parse(await response.text());
  return token;
}
