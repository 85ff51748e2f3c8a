/** Files and variables of the schedulers behind the compatibility APIs. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import * as fc from "fast-check";
import { stringify } from "yaml";

import { aDirectory } from "../../test/a-directory.ts";
import { SEED } from "../../test/seed.ts";
import { AppError } from "../base/errors.ts";
import { loadConfig, type LoadedConfig } from "./load-config.ts";
import { readWorkerEntries } from "./worker-file.ts";

type Texts = Readonly<Record<string, string>>;

const SECRET = "s".repeat(32);
const FLAGS = ["true", "false", "1", "False"];

/** Each key with its variable, as their documents name it, and values to try. */
const KEYS: Readonly<Record<string, readonly [variable: string, ...values: string[]]>> = {
  "cluster.node_id": ["NODE_ID", "a", "b"],
  "cluster.data_dir": ["DATA_DIR", "/a", "/b"],
  "cluster.http_port": ["HTTP_PORT", "81", "82"],
  "cluster.bootstrap": ["BOOTSTRAP", ...FLAGS],
  "cluster.join_addr": ["JOIN_ADDR", "a:1"],
  "grpc.master_port": ["GRPC_MASTER_PORT", "91", "92"],
  "grpc.max_msg_size": ["GRPC_MAX_MSG_SIZE", "2048", "4194304"],
  "metrics.port": ["METRICS_PORT", "93", "94"],
  "scheduler.scheduling_policy": ["SCHEDULER_POLICY", "random", "round-robin"],
  "scheduler.job_timeout": ["SCHEDULER_JOB_TIMEOUT", "2m", "1h30m"],
  "scheduler.host": ["SCHEDULER_HOST", "localhost:8080", "0.0.0.0:50051"],
  "client.scheduler_addr": ["CLIENT_SCHEDULER_ADDR", "localhost:50051"],
  "log.level": ["LOG_LEVEL", "debug", "WARN"],
  "log.audit_enabled": ["LOG_AUDIT_ENABLED", ...FLAGS],
  "log.audit_output": ["LOG_AUDIT_OUTPUT", "stdout", "/a.log"],
  "retry.max_attempts": ["RETRY_MAX_ATTEMPTS", "1", "7"],
  "retry.initial_backoff": ["RETRY_INITIAL_BACKOFF", "1s", "1.5s"],
  "retry.max_backoff": ["RETRY_MAX_BACKOFF", "30s", "1m"],
  "storage.backend": ["STORAGE_BACKEND", "memory", "postgres"],
  "storage.postgres.host": ["STORAGE_POSTGRES_HOST", "a", "b"],
  "storage.postgres.password": ["STORAGE_POSTGRES_PASSWORD", "a", "b"],
  "security.tls.enabled": ["SECURITY_TLS_ENABLED", ...FLAGS],
  "security.tls.skip_verify": ["SECURITY_TLS_SKIP_VERIFY", ...FLAGS],
  "security.tls.cert_file": ["SECURITY_TLS_CERT_FILE", "a.crt", "b.crt"],
  "security.tls.key_file": ["SECURITY_TLS_KEY_FILE", "a.key", "b.key"],
  "security.tls.ca_file": ["SECURITY_TLS_CA_FILE", "a.ca", "b.ca"],
  "security.jwt.secret_key": ["JWT_SECRET_KEY", SECRET, "short"],
  "security.jwt.issuer": ["JWT_ISSUER", "a", "b"],
  "security.jwt.audience": ["JWT_AUDIENCE", "a", "b"],
  "security.rbac.enabled": ["RBAC_ENABLED", ...FLAGS],
  "security.rbac.policy_file": ["RBAC_POLICY_FILE", "a.json", "b.json"],
  "security.rate_limit.enabled": ["SECURITY_RATE_LIMIT_ENABLED", ...FLAGS],
  "security.rate_limit.requests_per_sec": ["SECURITY_RATE_LIMIT_REQUESTS_PER_SEC", "5", "7.0"],
  "security.rate_limit.burst": ["SECURITY_RATE_LIMIT_BURST", "3", "4"],
};

const SECURED = {
  cluster: { node_id: "${NODE_ID}", bootstrap: false, join_addr: "${CLUSTER_JOIN_ADDR}" },
  grpc: { master_port: 9000 },
  security: {
    tls: { enabled: true, cert_file: "a.crt", key_file: "a.key", ca_file: "ca.crt" },
    jwt: { secret_key: "${CONDUCTOR_JWT_SECRET}", public_key_path: "" },
    rbac: { enabled: true },
    raft_tls: { enabled: true, server_name: "raft" },
  },
};
const ORCHESTRATOR = {
  scheduler: { host: "0.0.0.0:50051" },
  worker: { host: "0.0.0.0:50052", concurrency: 4 },
  client: { scheduler_addr: "localhost:50051" },
  retry: { max_attempts: 5, initial_backoff: "2s", max_backoff: "1m" },
  storage: { backend: "postgres", postgres: { host: "db", database: "jobs", user: "me" } },
};

function load(
  t: TestContext,
  file: string,
  content: object,
  environment: Texts = {},
): LoadedConfig {
  return loadConfig({ environment, directory: aDirectory(t, { [file]: stringify(content) }) });
}

describe("settings of other schedulers", () => {
  it("a file and a variable mean the same as the file with that key replaced", async (t) => {
    const directory = aDirectory(t);
    const file = path.join(directory, "other.yaml");
    const outcome = (content: Texts, variables: Texts): unknown => {
      // Overwriting a file makes ext4 write it to the disk.
      rmSync(file, { force: true });
      writeFileSync(file, stringify(content));
      try {
        const { config, warnings } = loadConfig({
          environment: { CONFIG_PATH: file, ...variables },
          directory,
        });
        // Like the text of a warning, `join.from` and `joinSetting` name the file or the variable.
        const { join, joinSetting, ...others } = config.compatibility;
        const compatibility = {
          ...others,
          hasJoinAddress: join?.hasAddress,
          isJoinSet: joinSetting !== undefined,
        };
        return { config: { ...config, compatibility }, warningCount: warnings.length };
      } catch (error) {
        assert.ok(error instanceof AppError, String(error));
        return error.code;
      }
    };
    const keys = Object.entries(KEYS);
    const someOf = (entries: typeof keys) =>
      fc.record(
        Object.fromEntries(entries.map(([key, [, ...texts]]) => [key, fc.constantFrom(...texts)])),
      );
    // Both set the HTTP port, which one file may not.
    const contents = fc.constantFrom("scheduler.host", "cluster.http_port").chain((left) => {
      const rest = keys.filter(([key]) => key !== left);
      const most = fc.subarray(rest, { minLength: rest.length - 8 });
      return fc.tuple(most.chain(someOf), someOf(rest));
    });
    let loadedCount = 0;

    await fc.assert(
      fc.property(contents, fc.boolean(), ([content, replacements], isLong) => {
        for (const [key, value] of Object.entries(replacements)) {
          const long = `CONDUCTOR_${key.toUpperCase().replaceAll(".", "_")}`;
          const variable = isLong ? long : (KEYS[key]?.[0] ?? "");
          const expected = outcome({ ...content, [key]: value }, {});
          assert.deepEqual(outcome(content, { [variable]: value }), expected, variable);
          if (typeof expected === "object") loadedCount += 1;
        }
      }),
      { numRuns: 8, seed: SEED },
    );

    assert.ok(loadedCount > 30, `only ${loadedCount} files loaded`);
  });

  it("loads a secured file, and says what is not as it asks", (t) => {
    const environment = { CONDUCTOR_PROFILE: "production", JWT_SECRET_KEY: SECRET };

    const { config, warnings } = load(t, "config/prod.yaml", SECURED, environment);

    assert.equal(config.access?.tokens?.secret, SECRET);
    assert.equal(config.tls?.clientCertificates, "required");
    assert.equal(config.metricsPrefix, "conductor");
    assert.equal(warnings.length, 2);
    assert.match(config.compatibility.joinSetting ?? "", /join_addr/);
    assert.match(warnings.join("\n"), /NODE_ID is not set/);
    assert.match(warnings.join("\n"), /no effect: security\.raft_tls\.enabled, .*server_name\.$/);
  });

  for (const [profile, file, certificates, warning] of [
    ["staging", "staging", "optional", /SKIP_VERIFY is true: clients need no certificate/],
    ["production", "prod", "required", /SKIP_VERIFY is ignored/],
  ] as const) {
    it(`leaves client certificates ${certificates} with skip_verify in ${profile}`, (t) => {
      const { config, warnings } = load(t, `config/${file}.yaml`, SECURED, {
        ...{ CONDUCTOR_PROFILE: profile, JWT_SECRET_KEY: SECRET },
        SECURITY_TLS_SKIP_VERIFY: "true",
      });

      assert.equal(config.tls?.clientCertificates, certificates);
      assert.match(warnings.join("\n"), warning);
    });
  }

  it("accepts a short secret with a warning, but not in production or as an unreplaced variable", (t) => {
    const withSecret = (CONDUCTOR_PROFILE: string, JWT_SECRET_KEY: string): LoadedConfig =>
      load(t, "baton.yaml", SECURED, { CONDUCTOR_PROFILE, JWT_SECRET_KEY });

    assert.match(withSecret("staging", "tangerine").warnings.join("\n"), /fewer than 32/);
    assert.doesNotMatch(withSecret("staging", "tangerine").warnings.join("\n"), /tangerine/);
    assert.throws(() => withSecret("production", "tangerine"), /at least 32 characters$/);
    assert.throws(() => withSecret("staging", "$SECRET"), /at least 32 characters$/);
  });

  it("ignores no security variable in silence without CONDUCTOR_PROFILE", () => {
    const loadWith = (environment: Texts): LoadedConfig =>
      loadConfig({ environment, directory: "/nowhere" });

    const { config, warnings } = loadWith({ BATON_PROFILE: "staging", RBAC_ENABLED: "false" });

    assert.notEqual(config.access, undefined);
    assert.match(warnings.join("\n"), /ignored without CONDUCTOR_PROFILE: RBAC_ENABLED/);
    assert.throws(() => loadWith({ SECURITY_TLS_ENABLED: "true" }), /cert_file is missing/);
  });

  it("warns of unknown keys, whatever their values are", (t) => {
    const content = {
      log: { levl: "info", sinks: [{ token: "tangerine" }] },
      security: { rbac: { enabeld: true } },
      tracing: "on",
    };

    assert.deepEqual(load(t, "baton.yaml", { ...content, grpc: { master_port: 1 } }).warnings, [
      "These settings have no meaning for Baton and are ignored: log.levl (did you mean log.level?), log.sinks.0.token, tracing.",
      "These security settings have no effect: security.rbac.enabeld (did you mean security.rbac.enabled?).",
    ]);
  });

  for (const [content, message] of [
    [{ storage: { backend: "postgress" } }, /must be memory or postgres, got "postgress"/],
    [{ cluster: { bootstrap: "ture" } }, /must be true or false, got "ture"/],
    [{ retry: { max_attempts: 0 } }, /retry\.max_attempts in .*: must be a whole number/],
    [{ retry: { max_backoff: "1m 5" } }, /retry\.max_backoff in .*: must be milliseconds/],
  ] as const) {
    it(`refuses ${JSON.stringify(content)}`, (t) => {
      assert.throws(() => load(t, "baton.yaml", content), { message });
    });
  }

  it("needs the variable of a token secret only with access control", (t) => {
    const start = (enabled: boolean) => {
      const security = { jwt: { secret_key: "${JWT_SECRET_KEY}" }, rbac: { enabled } };
      return load(t, "config/dev.yaml", { security }, { CONDUCTOR_PROFILE: "development" });
    };

    assert.match(start(false).warnings.join(), /no effect.*security\.jwt\.secret_key/);
    assert.throws(() => start(true), /JWT_SECRET_KEY is not set/);
  });

  for (const [content, message] of [
    [{ security: { rbac: { enabled: "ture" } } }, /must be true or false, got "ture"/],
    [{ scheduler: { host: "localhost:http" } }, /must be host:port/],
  ] as const) {
    it(`refuses ${JSON.stringify(content)}`, (t) => {
      assert.throws(() => load(t, "baton.yaml", content), { code: "invalid_config", message });
    });
  }

  it("reads the orchestrator's file without being told, and stays on loopback", (t) => {
    const { config, warnings } = load(t, "config/dev.yaml", ORCHESTRATOR);

    assert.deepEqual([config.host, config.httpPort, config.grpcPort], ["127.0.0.1", 8080, 9000]);
    assert.equal(config.databaseUrl, "postgres://me:@db:5432/jobs");
    assert.deepEqual(config.compatibility, {
      ...{ isTemporary: false, grpcPort: 50_051, decisionLog: undefined },
      retries: { maxAttempts: 5, retry: { baseMs: 2_000, maxMs: 60_000 } },
    });
    assert.match(warnings.join("\n"), /^[^\n]*listens on 127\.0\.0\.1 only[^\n]*$/);
  });

  it("uses a temporary database for STORAGE_BACKEND=memory, unless DATABASE_URL is set", (t) => {
    const storageOf = (environment: Texts): readonly unknown[] => {
      const variables = { STORAGE_BACKEND: "memory", ...environment };
      const { config } = load(t, "config/dev.yaml", ORCHESTRATOR, variables);
      return [config.databaseUrl, config.compatibility.isTemporary];
    };

    assert.deepEqual(storageOf({}), [undefined, true]);
    assert.deepEqual(storageOf({ DATABASE_URL: "postgres://a/b" }), ["postgres://a/b", false]);
  });

  it("leaves config/dev.yaml alone if it is another program's, or would hide existing data", (t) => {
    const used = { "config/dev.yaml": stringify(ORCHESTRATOR), ".baton/baton.json": "" };

    const other = load(t, "config/dev.yaml", { storage: { backend: "s3" } });
    const { file, warnings } = loadConfig({ environment: {}, directory: aDirectory(t, used) });

    assert.deepEqual([other.file, other.warnings, file], [undefined, [], undefined]);
    assert.match(warnings.join("\n"), /is not read, because \.baton exists/);
  });

  it("gives workers their keys, with variables over the file", (t) => {
    const directory = aDirectory(t, { "config/dev.yaml": stringify(ORCHESTRATOR) });

    const { slots, host } = readWorkerEntries({ WORKER_CONCURRENCY: "2" }, directory);

    assert.deepEqual([slots?.read(), host?.read()], ["2", "0.0.0.0:50052"]);
  });
});
