import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readConfig, type Config } from "./config.ts";
import { settingDocs } from "./settings.ts";

type Bounds = readonly [name: string, least: number, most: number, (config: Config) => number];

describe("readConfig", () => {
  it("listens on loopback only unless told otherwise", () => {
    assert.equal(readConfig({}).host, "127.0.0.1");
  });

  for (const host of ["localhost", "127.0.0.1", "127.8.9.1", "::1"]) {
    it(`takes the loopback address ${host}`, () => {
      assert.equal(readConfig({ BATON_HOST: host }).host, host);
    });
  }

  for (const host of ["0.0.0.0", "::", "192.168.1.5", "127.example.com", "baton.example.com"]) {
    it(`refuses ${host}, because callers need no identity`, () => {
      assert.throws(() => readConfig({ BATON_HOST: host }), {
        code: "invalid_config",
        message: /BATON_HOST: expected a loopback address .* BATON_ALLOW_UNAUTHENTICATED=true/,
        details: { host },
      });
    });
  }

  it("takes any address when unauthenticated access is allowed", () => {
    const config = readConfig({ BATON_HOST: "0.0.0.0", BATON_ALLOW_UNAUTHENTICATED: "true" });

    assert.equal(config.host, "0.0.0.0");
  });

  it("does not start in production without a secret, and says how to make one", () => {
    assert.throws(() => readConfig({ BATON_PROFILE: "production" }), {
      code: "invalid_config",
      message:
        /^Production does not start without administrator.*Set BATON_ADMIN_KEY to a random string/,
    });
  });

  it("takes client certificates for access control on a public address", () => {
    const config = readConfig({
      BATON_HOST: "0.0.0.0",
      BATON_TLS_CERT_FILE: "server.pem",
      BATON_TLS_KEY_FILE: "server-key.pem",
      BATON_TLS_CLIENT_CA_FILE: "ca.pem",
    });

    assert.equal(config.host, "0.0.0.0");
    assert.equal(config.tls?.clientCertificates, "required");
  });

  it("names the file that TLS lacks", () => {
    assert.throws(() => readConfig({ BATON_TLS_CERT_FILE: "server.pem" }), {
      code: "invalid_config",
      message: /^BATON_TLS_KEY_FILE is missing/,
    });
  });

  it("refuses open access on a public address in production, and says what to change", () => {
    const open = { BATON_PROFILE: "production", BATON_HOST: "0.0.0.0", BATON_ACCESS: "off" };

    assert.throws(() => readConfig({ ...open, BATON_ALLOW_UNAUTHENTICATED: "true" }), {
      code: "invalid_config",
      message: /^Production does not start with open access on 0\.0\.0\.0.*Remove BATON_ACCESS=off/,
    });
  });

  it("asks who calls in every profile but development, unless told otherwise", () => {
    const isOn = (environment: Record<string, string>) =>
      readConfig(environment).access !== undefined;

    assert.equal(isOn({}), false);
    assert.equal(isOn({ BATON_ACCESS: "on", BATON_HOST: "0.0.0.0" }), true);
    assert.equal(isOn({ BATON_PROFILE: "staging" }), true);
    assert.equal(isOn({ BATON_PROFILE: "production", BATON_ADMIN_KEY: "k".repeat(32) }), true);
    assert.equal(isOn({ BATON_PROFILE: "production", BATON_ACCESS: "off" }), false);
  });

  it("lets HTTP answer to its own address and to the names that are configured", () => {
    const config = readConfig({ BATON_ALLOWED_HOSTS: "baton.example.com, ::2,*" });

    assert.deepEqual(config.allowedHosts, ["127.0.0.1", "baton.example.com", "::2", "*"]);
  });

  for (const names of ["https://baton.example.com", "baton:8080", "10.0.0.1:8080", "a,,b", " "]) {
    it(`refuses ${JSON.stringify(names)} as allowed hosts`, () => {
      assert.throws(() => readConfig({ BATON_ALLOWED_HOSTS: names }), {
        code: "invalid_config",
        message: /BATON_ALLOWED_HOSTS: must be host names or addresses without scheme and port/,
      });
    });
  }

  it("names every wrong setting and what was received", () => {
    const environment = { BATON_HTTP_PORT: "http", BATON_LOG_LEVEL: "loud" };

    assert.throws(() => readConfig(environment), {
      code: "invalid_config",
      message: /BATON_HTTP_PORT: .*got "http".*BATON_LOG_LEVEL: .*got "loud"/,
    });
  });

  it("does not repeat a connection string, which carries a password", () => {
    assert.throws(
      () => readConfig({ DATABASE_URL: "mysql://u:secret@h/d" }),
      (error) => error instanceof Error && !error.message.includes("secret"),
    );
  });

  for (const [name, least, most, setting] of [
    ["BATON_HTTP_PORT", 0, 65_535, (config) => config.httpPort],
    ["BATON_GRPC_PORT", 0, 65_535, (config) => config.grpcPort],
    ["BATON_DATABASE_CONNECTIONS", 4, 500, (config) => config.databaseConnections],
    ["BATON_PAYLOAD_BYTES_MAX", 1_024, 16 * 1024 * 1024, (config) => config.payloadBytesMax],
    ["BATON_VALUE_BYTES_MAX", 0, 256 * 1024 * 1024, (config) => config.valueBytesMax],
    ["BATON_IDEMPOTENCY_MS", 60_000, 365 * 86_400_000, (config) => config.idempotencyMs],
    ["BATON_RETENTION_FINISHED_DAYS", 1, 3_650, (config) => config.retention.finishedDays],
  ] as const satisfies readonly Bounds[]) {
    describe(name, () => {
      it(`takes whole numbers from ${least} to ${most}`, () => {
        for (const value of [least, most])
          assert.equal(setting(readConfig({ [name]: String(value) })), value);
      });

      for (const value of [
        String(least - 1),
        String(most + 1),
        `${least}.5`,
        " ",
        `0x${most.toString(16)}`,
        "1e3",
        "many",
        "9".repeat(400),
      ]) {
        it(`refuses ${JSON.stringify(value.slice(0, 20))}, saying what it takes and what came`, () => {
          assert.throws(() => readConfig({ [name]: value }), {
            code: "invalid_config",
            message:
              `Invalid settings. ${name}: must be a whole number from ${least} to ${most}, ` +
              `got ${JSON.stringify(value)}`,
          });
        });
      }
    });
  }

  for (const [name, value, rule] of [
    [
      "DATABASE_URL",
      "localhost:5432",
      /^.*DATABASE_URL: must begin with postgres:\/\/ or postgresql:\/\/.*service$/,
    ],
    [
      "BATON_ALLOW_UNAUTHENTICATED",
      "yes",
      /BATON_ALLOW_UNAUTHENTICATED: .*"true"\|"false".*got "yes"/,
    ],
    ["BATON_LOG_LEVEL", "loud", /BATON_LOG_LEVEL: .*"trace".*"silent".*got "loud"/],
    ["BATON_SERVER_NAME", "n".repeat(129), /BATON_SERVER_NAME: .*128.*got "nnn/],
  ] as const) {
    it(`refuses a ${name} of a wrong form`, () => {
      assert.throws(() => readConfig({ [name]: value }), { code: "invalid_config", message: rule });
    });
  }

  it("takes what it is told, and has defaults for the rest", () => {
    const defaults = readConfig({});
    const told = readConfig({
      DATABASE_URL: "postgresql://u@h/d",
      BATON_DATA_DIRECTORY: "/var/lib/baton",
      BATON_SERVER_NAME: "n".repeat(128),
      BATON_LOG_LEVEL: "silent",
    });

    assert.deepEqual(
      [told.databaseUrl, told.dataDirectory, told.serverName, told.logLevel],
      ["postgresql://u@h/d", "/var/lib/baton", "n".repeat(128), "silent"],
    );
    assert.deepEqual(
      [defaults.databaseUrl, defaults.dataDirectory, defaults.httpPort, defaults.grpcPort],
      [undefined, undefined, 8080, 9000],
    );
    assert.deepEqual(
      [defaults.databaseConnections, defaults.payloadBytesMax, defaults.idempotencyMs],
      [12, 1024 * 1024, 86_400_000],
    );
    assert.deepEqual(
      [defaults.retention, defaults.logLevel],
      [{ finishedDays: 7, deadDays: 30, auditDays: 90 }, "info"],
    );
    assert.match(defaults.serverName, new RegExp(`-${process.pid}-[0-9a-f]{8}$`));
  });

  it("names variables that look like settings and are none, without their values", () => {
    assert.throws(
      () =>
        readConfig({
          BATON_HTPP_PORT: "80",
          BATON_XYZZY_QUUX_FROBNICATE: "secret",
          BATON_HTTP_PORT: "x",
        }),
      {
        code: "invalid_config",
        message:
          "Invalid settings. BATON_HTTP_PORT: must be a whole number from 0 to 65535, " +
          'got "x". BATON_HTPP_PORT: unknown setting (did you mean BATON_HTTP_PORT?). ' +
          "BATON_XYZZY_QUUX_FROBNICATE: unknown setting (docs/configuration.md lists all)",
      },
    );
  });

  for (const [name, value] of [
    ["BATON_ADDRESS", "localhost:9000"],
    ["BATON_URL", "http://localhost:8080"],
    ["BATON_CODEC_KEYS", "first:c2VjcmV0"],
    ["BATON_TASKS_FILES_DIRECTORY", "/srv/files"],
    ["BATON_SERVICE_HOST", "10.0.0.1"],
    ["BATON_SERVICE_PORT_GRPC", "9000"],
    ["BATON_PORT", "tcp://10.0.0.1:9000"],
    ["BATON_PORT_9000_TCP_ADDR", "10.0.0.1"],
    ["OTHER_HTTP_PORT", "x"],
  ] as const) {
    it(`leaves ${name} to whom it is for`, () => {
      assert.equal(readConfig({ [name]: value }).httpPort, 8080);
    });
  }

  it("counts an empty variable as absent", () => {
    assert.equal(readConfig({ BATON_HTTP_PORT: "" }).httpPort, 8080);
  });
});

describe("settingDocs", () => {
  it("describes every setting", () => {
    const undescribed = settingDocs().filter(({ description }) => description === "");

    assert.deepEqual(undescribed, []);
  });
});
