/**
 * A real Keycloak on a free port, from Maven Central. Needs `java` (17 or later) and `mvn`. BATON_TEST_KEYCLOAK (a URL) names one
 * that runs already, with the administrator `admin` and the password `admin`.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { freePorts } from "../../src/local-cluster/free-ports.ts";
import { aProgramLog } from "../program-log.ts";

const VERSION = "26.7.5";
/** The first start on a machine compiles Keycloak. */
const START_MS_MAX = 20 * 60_000;
const run = promisify(execFile);

/** Why no Keycloak can be had here; undefined when one can. */
export async function keycloakMissing(): Promise<string | undefined> {
  if (process.env["BATON_TEST_KEYCLOAK"] !== undefined) return undefined;
  for (const program of ["java", "mvn"]) {
    const isThere = await run(program, ["-version"]).then(
      () => true,
      () => false,
    );
    if (!isThere) return `needs ${program}, which is not installed`;
  }
  return undefined;
}

/** Starts a server that is stopped after the suite. @returns its URL */
export async function aKeycloak(cleanup: {
  readonly after: (stop: () => Promise<void>) => void;
}): Promise<string> {
  const given = process.env["BATON_TEST_KEYCLOAK"];
  if (given !== undefined) return given;
  const program = path.join(await distribution(), "bin", "kc.sh");
  const [port] = await freePorts(1);
  const options = ["start-dev", "--db=dev-mem", "--http-host=127.0.0.1", `--http-port=${port}`];
  const directory = await mkdtemp(path.join(tmpdir(), "baton-keycloak-"));
  const log = aProgramLog(path.join(directory, "log"));
  const keycloak = spawn("bash", [program, ...options], {
    stdio: log.stdio,
    // The script starts Java as a child, which must end with it.
    detached: true,
    env: {
      ...process.env,
      KC_BOOTSTRAP_ADMIN_USERNAME: "admin",
      KC_BOOTSTRAP_ADMIN_PASSWORD: "admin",
      JAVA_OPTS_KC_HEAP: "-Xmx512m",
      // The optimising JIT compiler does not pay off in a short-lived JVM.
      JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1",
    },
  });
  cleanup.after(async () => {
    await rm(directory, { recursive: true, force: true });
    if (keycloak.exitCode !== null || keycloak.pid === undefined) return;
    const ended = once(keycloak, "exit");
    process.kill(-keycloak.pid, "SIGKILL");
    await ended;
  });
  const url = `http://127.0.0.1:${port}`;
  const startMs = performance.now();
  while (!(await answers(`${url}/realms/master`))) {
    if (keycloak.exitCode !== null || performance.now() - startMs > START_MS_MAX) {
      throw new Error(`Keycloak did not start. It said:\n${log.tail()}`);
    }
    await sleep(500);
  }
  return url;
}

/** Creates a realm with its clients, roles and users. */
export async function importRealm(url: string, realm: object): Promise<void> {
  const token = await tokenOf(`${url}/realms/master`, {
    grant_type: "password",
    client_id: "admin-cli",
    username: "admin",
    password: "admin",
  });
  const response = await fetch(`${url}/admin/realms`, {
    method: "POST",
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    body: JSON.stringify(realm),
  });
  if (!response.ok) throw new Error(`Keycloak refused the realm: ${await response.text()}`);
}

/** An access token. @param issuer URL of a realm */
export async function tokenOf(issuer: string, request: Record<string, string>): Promise<string> {
  const response = await fetch(`${issuer}/protocol/openid-connect/token`, {
    method: "POST",
    body: new URLSearchParams(request),
  });
  const answer: unknown = await response.json();
  if (typeof answer === "object" && answer !== null && "access_token" in answer) {
    return String(answer.access_token);
  }
  throw new Error(`Keycloak gave no token: ${JSON.stringify(answer)}`);
}

/** Downloads Keycloak once for each user. @returns its folder */
async function distribution(): Promise<string> {
  const cache = path.join(homedir(), ".cache", "baton-test");
  const folder = path.join(cache, `keycloak-${VERSION}`);
  if (existsSync(folder)) return folder;
  await mkdir(cache, { recursive: true });
  const fresh = await mkdtemp(path.join(cache, "fresh-"));
  const artifact = `org.keycloak:keycloak-quarkus-dist:${VERSION}:zip`;
  const goal = ["dependency:unpack", `-Dartifact=${artifact}`, `-DoutputDirectory=${fresh}`];
  await run("mvn", ["-q", "-B", ...goal], { cwd: fresh });
  await rename(path.join(fresh, `keycloak-${VERSION}`), folder);
  return folder;
}

async function answers(url: string): Promise<boolean> {
  return fetch(url).then(
    ({ ok }) => ok,
    () => false,
  );
}
