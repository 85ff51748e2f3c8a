/** The profiles and security settings of francisco3ferraz/conductor, with the files in the clone's config/. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it, type TestContext } from "node:test";

import { SignJWT } from "jose";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { suiteCleanup, testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { ROOT } from "../deploy/documented.ts";
import { Terminal } from "../terminal.ts";
import { aScheduler, type Scheduler } from "./a-scheduler.ts";

const SECRET = "a secret of at least thirty-two characters";
/** The claims that the project's `gen_token` writes. */
const TOKEN = await new SignJWT({ roles: ["admin"] })
  .setProtectedHeader({ alg: "HS256", typ: "JWT" })
  .setSubject("admin")
  .setIssuer("conductor-production")
  .setAudience(["conductor-api"])
  .setIssuedAt()
  .setExpirationTime("24h")
  .sign(Buffer.from(SECRET));
const JOBS = `curl -sS -H 'authorization: Bearer ${TOKEN}' https://localhost:8080/api/v1/jobs`;
const FOR_TOKEN = { JWT_SECRET_KEY: SECRET, JWT_AUDIENCE: "conductor-api" };

describe("the profiles", () => {
  const cleanup = suiteCleanup();
  let directory = "";
  /** One certificate is that of the authority, the server and the client. */
  let [certificate, key] = ["", ""];
  before(async () => {
    directory = aDirectory(cleanup, { "config/certs/.keep": "" });
    for (const file of ["config/staging.yaml", "config/prod.yaml"])
      cpSync(path.join(ROOT, file), path.join(directory, file));
    [certificate, key] = [path.join(directory, "certificate.pem"), path.join(directory, "key.pem")];
    await new Terminal(directory).run(
      `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost ` +
        `-addext subjectAltName=DNS:localhost -keyout ${key} -out ${certificate}`,
    );
  });
  // The paths in the files start at the working directory, which this process shares with other tests.
  const start = (t: TestContext, variables: Readonly<Record<string, string>>): Promise<Scheduler> =>
    aScheduler(testCleanup(t), {
      directory,
      environment: {
        SECURITY_TLS_CERT_FILE: certificate,
        SECURITY_TLS_KEY_FILE: key,
        ...variables,
      },
    });

  it("staging has TLS, accepts a token of JWT_SECRET_KEY, and logs its decisions", async (t) => {
    const log = path.join(directory, "audit.log");
    const { terminal } = await start(t, {
      CONDUCTOR_PROFILE: "staging",
      LOG_AUDIT_OUTPUT: log,
      ...FOR_TOKEN,
    });

    const listed = await terminal.run(
      `scripts/client -addr localhost:9000 -action list -ca-cert ${certificate} -token ${TOKEN}`,
    );

    assert.match(listed, /^Total jobs/);
    assert.match(
      await terminal.run(`curl -sk https://localhost:8080/api/v1/jobs`),
      /unauthenticated/,
    );
    await until(() => readFileSync(log, "utf8").includes("rbac-audit"));
    const lines = readFileSync(log, "utf8");
    const call = '"user_id":"admin".*"method":"/proto.MasterService/ListJobs"';
    assert.match(lines, new RegExp(`"logger":"audit","msg":"Authentication successful",${call}`));
    assert.match(
      lines,
      new RegExp(`"logger":"rbac-audit","msg":"Authorization successful",${call}`),
    );
  });

  for (const [variables, setting] of [
    [{}, /claim aud is wrong.*JWT_AUDIENCE/],
    [{ ...FOR_TOKEN, JWT_ISSUER: "conductor-staging" }, /claim iss is wrong.*JWT_ISSUER/],
  ] as const) {
    it(`staging refuses a token with ${setting.source}`, async (t) => {
      const { terminal } = await start(t, {
        CONDUCTOR_PROFILE: "staging",
        JWT_SECRET_KEY: SECRET,
        ...variables,
      });

      assert.match(await terminal.run(`${JOBS} --cacert ${certificate}`), setting);
    });
  }

  it("SECURITY_TLS_ENABLED turns TLS on, and SECURITY_TLS_SKIP_VERIFY admits a client without a certificate", async (t) => {
    const { terminal } = await start(t, {
      SECURITY_TLS_ENABLED: "true",
      SECURITY_TLS_CA_FILE: certificate,
      SECURITY_TLS_SKIP_VERIFY: "true",
    });

    assert.match(
      await terminal.run(`curl -sS --cacert ${certificate} https://localhost:8080/api/v1/jobs`),
      /"items"/,
    );
  });

  it("production needs a client certificate even with SECURITY_TLS_SKIP_VERIFY, and forms a cluster", async (t) => {
    const production = {
      ...{
        CONDUCTOR_PROFILE: "production",
        SECURITY_TLS_CA_FILE: certificate,
        SECURITY_TLS_SKIP_VERIFY: "true",
      },
      ...FOR_TOKEN,
    };
    const cleanups = testCleanup(t);
    const files = { SECURITY_TLS_CERT_FILE: certificate, SECURITY_TLS_KEY_FILE: key };
    const node = (variables: Readonly<Record<string, string>>): Promise<Scheduler> =>
      aScheduler(cleanups, { directory, environment: { ...production, ...files, ...variables } });
    const { server } = await node({ NODE_ID: "master-1", BOOTSTRAP: "true" });
    const joining = {
      NODE_ID: "master-2",
      JOIN_ADDR: "localhost:9000",
      DATABASE_URL: server.databaseUrl,
    };
    const { terminal } = await node(joining);

    const anonymous = await terminal.attempt(`${JOBS} --fail --cacert ${certificate}`);
    const status = await terminal.run(
      `${JOBS.replace("api/v1/jobs", "cluster/status")} --cacert ${certificate} --cert ${certificate} --key ${key}`,
    );

    assert.notEqual(anonymous.exitCode, 0);
    assert.match(status, /"master-1"/);
    assert.match(status, /"master-2"/);
  });

  it("production with JOIN_ADDR does not start without a shared database", async (t) => {
    const environment = {
      CONDUCTOR_PROFILE: "production",
      JOIN_ADDR: "localhost:9000",
      DATABASE_URL: "",
      BATON_ADMIN_KEY: SECRET,
    };

    const started = aScheduler(testCleanup(t), { directory: aDirectory(t), environment });

    await assert.rejects(started, /Production does not start alone.*same DATABASE_URL/s);
  });
});
