import assert from "node:assert/strict";
import { cpSync, mkdirSync } from "node:fs";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { aDirectory } from "../../test/a-directory.ts";
import {
  checkCluster,
  checkTls,
  loneServerWarning,
  refuseLoneServer,
  refusePlainAddress,
  refuseUnnamedDatabase,
} from "./check-setup.ts";
import { loadConfig } from "./load-config.ts";
import { refuseUnencryptedCredentials } from "./unencrypted.ts";

type Texts = Readonly<Record<string, string>>;

const PRODUCTION = { CONDUCTOR_PROFILE: "production", BATON_ADMIN_KEY: "k".repeat(32) };
const JOINING = { ...PRODUCTION, JOIN_ADDR: "master-1:7000" };
const SHARED = { DATABASE_URL: "postgres://db/baton" };

function configOf(t: TestContext, environment: Texts, files: Texts = {}) {
  return loadConfig({ environment, directory: aDirectory(t, files) }).config;
}

describe("a server that is told to join a cluster", () => {
  const file = { "config/prod.yaml": "cluster: { bootstrap: false, join_addr: '${FIRST}' }" };
  const refused: Readonly<Record<string, Texts>> = {
    "by a variable": JOINING,
    "by its file": { ...PRODUCTION, FIRST: "master-1:7000" },
    "with an empty DATABASE_URL": { ...JOINING, DATABASE_URL: "" },
    "with a temporary database": { ...JOINING, STORAGE_BACKEND: "memory" },
  };
  for (const [how, environment] of Object.entries(refused)) {
    it(`${how} does not start alone in production`, (t) => {
      assert.throws(() => refuseLoneServer(configOf(t, environment, file)), {
        code: "invalid_config",
        message: /same DATABASE_URL.*BOOTSTRAP=true/,
      });
    });
  }

  it("is warned of running alone by its start, and not before that can be refused", (t) => {
    const { warnings } = loadConfig({ environment: JOINING, directory: aDirectory(t) });
    const first = configOf(t, { ...JOINING, BOOTSTRAP: "true" });

    assert.doesNotMatch(warnings.join("\n"), /JOIN_ADDR/);
    assert.match(loneServerWarning(first) ?? "", /JOIN_ADDR, this server joins no cluster/);
    assert.equal(loneServerWarning(configOf(t, { ...JOINING, ...SHARED })), undefined);
  });

  const started: Readonly<Record<string, readonly [Texts, isReportedAlone: boolean]>> = {
    "as the first server": [{ ...JOINING, BOOTSTRAP: "true" }, false],
    "after the remedy of the error": [{ ...JOINING, CONDUCTOR_CLUSTER_BOOTSTRAP: "true" }, false],
    "with a shared database": [{ ...JOINING, ...SHARED }, true],
    "if its file names an unset variable": [PRODUCTION, true],
    "in staging": [{ ...JOINING, CONDUCTOR_PROFILE: "staging" }, true],
  };
  for (const [how, [environment, isReportedAlone]] of Object.entries(started)) {
    it(`starts ${how}`, (t) => {
      const config = configOf(t, environment, file);

      refuseLoneServer(config);

      assert.equal(checkCluster(config, 1).length, isReportedAlone ? 1 : 0);
      assert.deepEqual(checkCluster(config, 2), []);
    });
  }
});

describe("a server without DATABASE_URL", () => {
  it("does not start in production, or in the image", (t) => {
    const refusal = { code: "invalid_config", message: /Set DATABASE_URL, or set BATON_DATA_DIR/ };

    assert.throws(() => refuseUnnamedDatabase(configOf(t, PRODUCTION), undefined), refusal);
    assert.throws(() => refuseUnnamedDatabase(configOf(t, {}), "production"), refusal);
  });

  it("starts in staging only on loopback, or with a named data directory", (t) => {
    const staging = { ...PRODUCTION, CONDUCTOR_PROFILE: "staging" };
    const deployed = { ...staging, BATON_HOST: "0.0.0.0" };
    const named = { ...deployed, BATON_DATA_DIRECTORY: "/var/lib/baton" };

    refuseUnnamedDatabase(configOf(t, staging), undefined);
    refuseUnnamedDatabase(configOf(t, named), undefined);
    assert.throws(() => refuseUnnamedDatabase(configOf(t, deployed), undefined), {
      code: "invalid_config",
      message: /^Staging does not start without a database/,
    });
  });

  it("has a temporary database only outside production", (t) => {
    const memory = {
      CONDUCTOR_PROFILE: "development",
      STORAGE_BACKEND: "memory",
      BATON_DATA_DIRECTORY: "/var/lib/baton",
    };
    const inProduction = configOf(t, { ...memory, ...PRODUCTION });
    const refusal = { code: "invalid_config", message: /storage.backend is memory/ };

    refuseUnnamedDatabase(configOf(t, memory), undefined);
    assert.throws(() => refuseUnnamedDatabase(inProduction, undefined), refusal);
    assert.throws(() => refuseUnnamedDatabase(configOf(t, memory), "production"), refusal);
  });

  it("starts in development, or once its storage is chosen", (t) => {
    const choices: readonly Texts[] = [
      SHARED,
      { BATON_DATA_DIRECTORY: "/var/lib/baton" },
      { ...SHARED, STORAGE_BACKEND: "memory" },
    ];

    refuseUnnamedDatabase(configOf(t, {}), undefined);
    for (const choice of choices)
      refuseUnnamedDatabase(configOf(t, { ...PRODUCTION, ...choice }), "production");
  });
});

describe("an address without TLS", () => {
  const cases: readonly (readonly [Texts, isReported: boolean])[] = [
    [{ BATON_HOST: "0.0.0.0" }, true],
    [{ BATON_HOST: "::" }, true],
    [{ BATON_HOST: "0.0.0.0", BATON_PUBLIC_URL: "http://jobs.example.com" }, true],
    [{ BATON_HOST: "0.0.0.0", SECURITY_TLS_ENABLED: "no", SECURITY_TLS_CERT_FILE: "a" }, true],
    [{ BATON_HOST: "0.0.0.0", BATON_PUBLIC_URL: "https://jobs.example.com" }, false],
    [{ BATON_HOST: "0.0.0.0", BATON_TRUSTED_PROXIES: "10.0.0.0/8" }, false],
    [{ BATON_HOST: "0.0.0.0", BATON_TLS_CERT_FILE: "a", BATON_TLS_KEY_FILE: "b" }, false],
    [{ BATON_HOST: "0.0.0.0", BATON_ALLOW_UNENCRYPTED: "true" }, false],
    [{ BATON_HOST: "::1" }, false],
    [{}, false],
  ];
  for (const [environment, isReported] of cases) {
    it(`is ${isReported ? "" : "not "}reported with ${JSON.stringify(environment)}`, (t) => {
      const findings = checkTls(configOf(t, { ...PRODUCTION, ...environment }));

      assert.equal(findings.length, isReported ? 1 : 0);
    });
  }

  it("stops a server only in production", (t) => {
    const open = { ...PRODUCTION, BATON_HOST: "0.0.0.0" };

    refusePlainAddress(configOf(t, { ...open, CONDUCTOR_PROFILE: "staging" }));

    assert.throws(() => refusePlainAddress(configOf(t, open)), /BATON_ALLOW_UNENCRYPTED=true/);
  });
});

describe("the password of a broker", () => {
  const kafka = { BATON_KAFKA_USERNAME: "u", BATON_KAFKA_PASSWORD: "hidden" };
  const refused: readonly Texts[] = [
    { ...kafka, BATON_KAFKA_BROKERS: "localhost:9092,kafka:9092" },
    { BATON_AMQP_URL: "amqp://u:hidden@rabbit" },
    { BATON_NATS_URL: "nats://hidden@localhost,nats://nats" },
  ];
  for (const environment of refused) {
    it(`needs consent with ${JSON.stringify(environment)}`, (t) => {
      const consent = { ...environment, BATON_ALLOW_UNENCRYPTED: "true" };

      refuseUnencryptedCredentials(configOf(t, consent));

      assert.throws(() => refuseUnencryptedCredentials(configOf(t, environment)), {
        message: /^(?!.*hidden).*BATON_ALLOW_UNENCRYPTED=true/,
      });
    });
  }

  const accepted: readonly Texts[] = [
    { ...kafka, BATON_KAFKA_BROKERS: "kafka:9092", BATON_KAFKA_TLS: "true" },
    { ...kafka, BATON_KAFKA_BROKERS: "127.0.0.1:9092" },
    { BATON_AMQP_URL: "amqps://u:hidden@rabbit" },
    { BATON_AMQP_URL: "amqp://u:hidden@[::1]" },
    { BATON_NATS_URL: "tls://hidden@nats" },
    { BATON_NATS_URL: "nats://nats" },
  ];
  for (const environment of accepted) {
    it(`needs no consent with ${JSON.stringify(environment)}`, (t) => {
      assert.doesNotThrow(() => refuseUnencryptedCredentials(configOf(t, environment)));
    });
  }
});

describe("the profile files of a clone", () => {
  function aClone(t: TestContext): string {
    const directory = aDirectory(t, {});
    cpSync(path.join(import.meta.dirname, "../../../../config"), path.join(directory, "config"), {
      recursive: true,
      filter: (file) => path.basename(file) !== "certs",
    });
    return directory;
  }

  for (const CONDUCTOR_PROFILE of ["", "development", "staging", "production"]) {
    it(`change nothing for the profile "${CONDUCTOR_PROFILE}" while there are no certificates`, (t) => {
      const environment = { ...PRODUCTION, CONDUCTOR_PROFILE };

      const { config } = loadConfig({ environment, directory: aClone(t) });

      assert.deepEqual(config, configOf(t, environment));
    });
  }

  it("say why TLS is off, and turn it on once the certificates exist", (t) => {
    const options = { environment: { CONDUCTOR_PROFILE: "staging" }, directory: aClone(t) };
    assert.match(loadConfig(options).warnings.join(), /not read.*config\/certs does not exist/);

    mkdirSync(path.join(options.directory, "config/certs"));

    const { config, warnings } = loadConfig(options);
    assert.deepEqual([config.tls?.certFile, warnings], ["config/certs/server.pem", []]);
  });

  it("need a shared database and client certificates in production", (t) => {
    const directory = aClone(t);
    mkdirSync(path.join(directory, "config/certs"));

    const { config, warnings } = loadConfig({
      environment: { ...PRODUCTION, ...SHARED },
      directory,
    });

    assert.deepEqual([config.tls?.clientCaFile, warnings], ["config/certs/ca.pem", []]);
    assert.throws(
      () => loadConfig({ environment: PRODUCTION, directory }),
      /DATABASE_URL is not set/,
    );
  });
});
