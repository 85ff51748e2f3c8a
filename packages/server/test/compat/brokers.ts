/** Debian's RabbitMQ and NATS on free ports of loopback. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { freePorts } from "../../src/local-cluster/free-ports.ts";
import { installPackage } from "../install-package.ts";
import { aProgramLog } from "../program-log.ts";
import { until } from "../until.ts";

type Cleanup = { readonly after: (cleanup: () => Promise<void>) => void };

const PROGRAMS = {
  "rabbitmq-server": "/usr/lib/rabbitmq/bin/rabbitmq-server",
  "nats-server": "/usr/sbin/nats-server",
};
export const BROKER_PASSWORD = "broker-password";

export interface Broker {
  readonly url: string;
  /** Kills it, and starts it with what it had stored. */
  readonly restart: () => Promise<void>;
}

/** Installs the package where that is possible. @returns why tests are skipped, or false */
export function lacksBroker(name: keyof typeof PROGRAMS): string | false {
  if (!existsSync(PROGRAMS[name])) installPackage(name);
  return !existsSync(PROGRAMS[name]) && `Debian's ${name} is not installed`;
}

export async function aRabbitMq(cleanup: Cleanup): Promise<Broker> {
  const home = await aHome(cleanup);
  const [port, nodePort, epmdPort] = await freePorts(3);
  const settings = [`listeners.tcp.1 = 127.0.0.1:${port}`, `default_pass = ${BROKER_PASSWORD}`];
  await writeFile(path.join(home, "rabbitmq.conf"), settings.join("\n"));
  const env = {
    ...{ HOME: home, PATH: "/usr/bin:/bin", LANG: "C.UTF-8" },
    ...{ ERL_EPMD_ADDRESS: "127.0.0.1", ERL_EPMD_PORT: String(epmdPort) },
    ...{ RABBITMQ_NODENAME: "test@localhost", RABBITMQ_DIST_PORT: String(nodePort) },
    ...{ RABBITMQ_MNESIA_BASE: home, RABBITMQ_LOG_BASE: home, RABBITMQ_LOGS: "-" },
    RABBITMQ_CONFIG_FILE: path.join(home, "rabbitmq.conf"),
    RABBITMQ_ENABLED_PLUGINS_FILE: path.join(home, "plugins"),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "+sbwt none -kernel inet_dist_use_interface {127,0,0,1}",
  };
  // Otherwise Erlang starts one that outlives the test.
  await aProgram(cleanup, ["/usr/bin/epmd", "-d"], env, "epmd running");
  const restart = await aProgram(cleanup, [PROGRAMS["rabbitmq-server"]], env, "startup complete");
  return { url: `amqp://guest:${BROKER_PASSWORD}@127.0.0.1:${port}`, restart };
}

/** Its user may not publish to subjects that end in `.forbidden`. */
export async function aNats(cleanup: Cleanup): Promise<Broker> {
  const home = await aHome(cleanup);
  const [port] = await freePorts(1);
  const config = path.join(home, "nats.conf");
  const permissions = { publish: { deny: ["*.forbidden"] } };
  const users = [{ user: "baton", password: BROKER_PASSWORD, permissions }];
  await writeFile(config, JSON.stringify({ authorization: { users } }, undefined, 2));
  const command = [
    ...[PROGRAMS["nats-server"], "--addr=127.0.0.1", `--port=${port}`, "--jetstream"],
    ...[`--store_dir=${home}`, `--config=${config}`],
  ];
  const restart = await aProgram(cleanup, command, { HOME: home }, "Server is ready");
  return { url: `nats://baton:${BROKER_PASSWORD}@127.0.0.1:${port}`, restart };
}

async function aHome(cleanup: Cleanup): Promise<string> {
  const home = await mkdtemp(path.join(tmpdir(), "baton-broker-"));
  cleanup.after(() => rm(home, { recursive: true, force: true }));
  return home;
}

/** Runs a program until the cleanup, and waits for a text in its output. @returns what restarts it */
async function aProgram(
  cleanup: Cleanup,
  [program = "", ...args]: readonly string[],
  env: { readonly HOME: string },
  readyText: string,
): Promise<() => Promise<void>> {
  let kill = async (): Promise<void> => undefined;
  const restart = async (): Promise<void> => {
    await kill();
    const log = aProgramLog(path.join(env.HOME, `${crypto.randomUUID()}.log`));
    // A group of its own, because RabbitMQ is a script that starts Erlang.
    const child = spawn(program, args, { env, stdio: log.stdio, detached: true });
    const ended = once(child, "exit");
    kill = async () => {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, "SIGKILL");
      await ended;
    };
    await until(() => child.exitCode !== null || log.tail().includes(readyText));
    if (child.exitCode !== null) throw new Error(`${program} did not start:\n${log.tail()}`);
  };
  cleanup.after(() => kill());
  await restart();
  return restart;
}
