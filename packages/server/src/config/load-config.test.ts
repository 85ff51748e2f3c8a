import assert from "node:assert/strict";
import path from "node:path";
import { describe, it } from "node:test";

import { aDirectory } from "../../test/a-directory.ts";
import { loadConfig } from "./load-config.ts";

describe("loadConfig", () => {
  it("ignores the variables of Kubernetes services that are named like settings", (t) => {
    const directory = aDirectory(t, { "baton.yaml": "grpc_port: 1\n" });
    const environment = {
      BATON_HTTP_PORT: "tcp://10.0.0.1:80",
      BATON_GRPC_PORT: "tcp://[fd00::1]:90",
      BATON_METRICS_PORT: "tcp://10.0.0.1:91",
      CONDUCTOR_METRICS_PORT: "tcp://10.0.0.1:92",
    };

    const { config } = loadConfig({ environment, directory });

    assert.deepEqual([config.httpPort, config.grpcPort, config.metricsPort], [8080, 1, undefined]);
    assert.throws(
      () => loadConfig({ environment: { BATON_KAFKA_BROKERS: "tcp://10.0.0.1:9092" }, directory }),
      { code: "invalid_config" },
    );
  });

  it("takes options over variables, variables over the file, and the file over defaults", (t) => {
    const directory = aDirectory(t, {
      "baton.yaml": "http_port: 1\ngrpc_port: 1\nserver_name: 1.10\n",
    });

    const { config, given } = loadConfig({
      options: { BATON_HTTP_PORT: "3" },
      environment: { BATON_HTTP_PORT: "2", BATON_GRPC_PORT: "2" },
      directory,
    });

    assert.deepEqual([config.httpPort, config.grpcPort, config.serverName], [3, 2, "1.10"]);
    assert.deepEqual(
      ["BATON_HTTP_PORT", "BATON_GRPC_PORT", "BATON_SERVER_NAME"].map(
        (name) => given.get(name)?.from,
      ),
      [
        "option --http-port",
        "variable BATON_GRPC_PORT",
        `server_name in ${path.join(directory, "baton.yaml")}`,
      ],
    );
  });

  it("reads the file of the profile", (t) => {
    const directory = aDirectory(t, {
      "baton.yaml": "http_port: 1",
      "baton.staging.yaml": "http_port: 2",
    });
    const portOf = (profile: string) =>
      loadConfig({
        environment: { BATON_PROFILE: profile, BATON_ADMIN_KEY: "k".repeat(32) },
        directory,
      }).config.httpPort;

    assert.deepEqual(["development", "staging", "production"].map(portOf), [1, 2, 1]);
  });

  it("puts variables into values", (t) => {
    const directory = aDirectory(t, {
      "baton.yaml": [
        "database_url: postgres://baton:${PASSWORD}@${DATABASE_HOST:-localhost}/baton",
        "server_name: $${PASSWORD}",
      ].join("\n"),
    });

    const { config } = loadConfig({ environment: { PASSWORD: "p" }, directory });

    assert.equal(config.databaseUrl, "postgres://baton:p@localhost/baton");
    assert.equal(config.serverName, "${PASSWORD}");
  });

  it("refuses a setting of a plugin that YAML changes, without showing it", (t) => {
    const text = "server_name: 007\nplugins:\n  a:\n    { pin: 01234 }\n";

    const directory = aDirectory(t, { "baton.yaml": text });

    assert.throws(() => loadConfig({ environment: {}, directory }), {
      code: "invalid_config",
      message: /baton\.yaml: line 4: YAML changes this value; put it in quotes$/,
    });
  });

  it("reads baton.yml, and choices in any letter case", (t) => {
    const directory = aDirectory(t, {
      "baton.yml": "kafka_tls: False\nlog_level: DEBUG\nattempt_timeout_ms: 1h 5min",
    });

    const { config } = loadConfig({ environment: {}, directory });

    assert.equal(config.logLevel, "debug");
  });

  for (const [text, message] of [
    ["htp_port: 1", /baton\.yaml: line 1: htp_port: unknown setting \(did you mean http_port\?\)$/],
    ["log: {level: info}\nhost: localhost\nacess: on", /acess: unknown .*did you mean access\?\)$/],
    [
      "http_port: many",
      /http_port in .*baton\.yaml, line 1: must be a whole number .*, got "many"$/,
    ],
    ["server_name: ${NAME}", /server_name: the variable NAME is not set\..*\$\{NAME:-\}/],
    ["http_port: 1\ncluster: {http_port: 1}", /http_port and cluster\.http_port are the same/],
    ["http_port: 1\nhttp_port: 2", /baton\.yaml:2:1: http_port is there twice$/],
    ["[http_port]", /expected settings such as "http_port: 8080", got \["http_port"\]$/],
    ["config_file: other.yaml", /config_file: unknown setting/],
  ] as const) {
    it(`refuses ${JSON.stringify(text)} and says why`, (t) => {
      const directory = aDirectory(t, { "baton.yaml": text });

      assert.throws(() => loadConfig({ environment: {}, directory }), {
        code: "invalid_config",
        message,
      });
    });
  }

  it("does not read a value of the file that a variable replaces", (t) => {
    const directory = aDirectory(t, { "baton.yaml": "server_name: ${UNSET}" });

    const { config } = loadConfig({ environment: { BATON_SERVER_NAME: "a" }, directory });

    assert.equal(config.serverName, "a");
  });

  it("warns of credentials that do nothing without access control", () => {
    const environment = { BATON_JWT_SECRET: "s".repeat(32), BATON_ADMIN_KEY: "k".repeat(32) };

    assert.deepEqual(loadConfig({ environment, directory: "/nowhere" }).warnings, [
      "These settings have no effect, because access control is off (BATON_ACCESS): BATON_ADMIN_KEY, BATON_JWT_SECRET.",
    ]);
  });

  const TEXT = "# Zürich\nserver_name: münchen\nhttp_port: 81\n";
  for (const [form, bytes] of Object.entries({
    "a byte order mark and CRLF": Buffer.from(`\uFEFF${TEXT.replaceAll("\n", "\r\n")}`),
    CR: Buffer.from(TEXT.replaceAll("\n", "\r")),
  })) {
    it(`reads a file with ${form}`, (t) => {
      const directory = aDirectory(t, { "baton.yaml": bytes });

      const { config } = loadConfig({ environment: {}, directory });

      assert.deepEqual([config.serverName, config.httpPort], ["münchen", 81]);
    });
  }

  it("does not guess the encoding of a value", (t) => {
    const directory = aDirectory(t, { "baton.yaml": Buffer.from(TEXT, "latin1") });

    assert.throws(() => loadConfig({ environment: {}, directory }), /line 1 is not UTF-8/);
  });

  it("names a file that does not exist", () => {
    assert.throws(() => loadConfig({ environment: { BATON_CONFIG_FILE: "/nowhere.yaml" } }), {
      code: "invalid_config",
      message: /^Cannot read the configuration file \/nowhere\.yaml: ENOENT/,
    });
  });

  it("accepts the file and the variables of a Conductor cluster, with one warning", (t) => {
    const directory = aDirectory(t, {
      "config/staging.yaml": [
        "cluster: {node_id: staging-1, bind_addr: 0.0.0.0:7000, http_port: 8081}",
        "raft: {election_timeout: 3s, heartbeat_timeout: 1s}",
        "scheduler: {scheduling_policy: capacity-aware, rebalance_interval: 2m, job_timeout: 5m}",
        "log: {level: warn}",
        "security: {rate_limit: {enabled: true, requests_per_sec: 50, burst: 25}}",
      ].join("\n"),
    });

    const { config, warnings } = loadConfig({
      environment: { CONDUCTOR_PROFILE: "staging", HTTP_PORT: "8082", CONDUCTOR_LOG_LEVEL: "info" },
      directory,
    });

    assert.equal(config.profile, "staging");
    assert.deepEqual(
      [config.serverName, config.httpPort, config.logLevel],
      ["staging-1", 8082, "info"],
    );
    assert.equal(config.attemptTimeoutMs, 300_000);
    assert.deepEqual(config.callLimit, {
      identity: { perSecond: 50, burst: 25, includesLoopback: true },
      address: { perSecond: 500, burst: 250, includesLoopback: true },
    });
    assert.equal(warnings.length, 1);
    assert.match(
      warnings[0] ?? "",
      /ignored: cluster\.bind_addr, raft\.election_timeout, raft\.heartbeat_timeout, scheduler\./,
    );
  });

  it("takes over the certificates of a Conductor cluster, unless its TLS is off", (t) => {
    const tlsOf = (enabled: string, files: string) => {
      const text = `security: {tls: {enabled: ${enabled}, skip_verify: false${files}}}`;
      const directory = aDirectory(t, { "baton.yaml": text });
      return loadConfig({ environment: {}, directory }).config.tls;
    };
    const files = ", cert_file: a.pem, key_file: b.pem, ca_file: c.pem";

    assert.deepEqual(tlsOf("true", files), {
      certFile: "a.pem",
      keyFile: "b.pem",
      clientCaFile: "c.pem",
      clientCertificates: "required",
    });
    assert.equal(tlsOf("false", files), undefined);
    assert.throws(() => tlsOf("true", ""), {
      message: /enabled is true, and .*cert_file is missing/,
    });
  });

  it("leaves short variables of other programs alone", () => {
    const environment = { HTTP_PORT: "many", LOG_LEVEL: "DEBUG", CONDUCTOR_SERVER_URL: "x" };

    assert.equal(loadConfig({ environment, directory: "/nowhere" }).config.httpPort, 8080);
  });

  it("accepts the file of an orchestrator whose storage is PostgreSQL", (t) => {
    const directory = aDirectory(t, {
      "config.yaml": [
        "scheduler: {host: 'localhost:8088', metrics_port: 9090}",
        "storage:",
        "  backend: postgres",
        "  postgres: {host: db, port: 5433, database: jobs, user: me, password: 'a/b'}",
        "logging: {level: debug}",
      ].join("\n"),
    });

    const { config } = loadConfig({
      environment: { CONFIG_PATH: path.join(directory, "config.yaml") },
      directory,
    });

    assert.deepEqual([config.host, config.httpPort], ["localhost", 8088]);
    assert.equal(config.databaseUrl, "postgres://me:a%2Fb@db:5433/jobs");
    assert.equal(config.logLevel, "debug");
  });
});
