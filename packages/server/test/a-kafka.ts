/**
 * A real Kafka broker on free ports, from Maven Central. Needs `java` and `mvn`.
 */
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { homedir, tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { freePorts } from "../src/local-cluster/free-ports.ts";
import { aProgramLog } from "./program-log.ts";

const VERSION = "4.4.0";
const START_MS_MAX = 10 * 60_000;
const run = promisify(execFile);

const POM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>baton</groupId><artifactId>kafka</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${VERSION}</version>
    </dependency>
  </dependencies>
</project>`;

/** Why no broker can be had here; undefined when one can. */
export async function kafkaMissing(): Promise<string | undefined> {
  for (const program of ["java", "mvn"]) {
    const isThere = await run(program, ["-version"]).then(
      () => true,
      () => false,
    );
    if (!isThere) return `needs ${program}, which is not installed`;
  }
  return undefined;
}

export const SCRAM_USER = { username: "baton", password: "scram-password" } as const;

export interface KafkaBroker {
  readonly address: string;
  /** Takes only {@link SCRAM_USER}. */
  readonly scramAddress: string;
  /** Kills it. */
  readonly kill: () => Promise<void>;
  /** Starts it again, with what it had. At first it creates no topics by itself. */
  readonly start: (options?: { readonly createsTopics: boolean }) => Promise<void>;
}

/** Starts a broker that is killed after the suite. */
export async function aKafka(cleanup: {
  readonly after: (stop: () => Promise<void>) => void;
}): Promise<KafkaBroker> {
  const classes = `${await jars()}/*`;
  const directory = await mkdtemp(path.join(tmpdir(), "baton-kafka-"));
  const [port = 0, controllerPort = 0, scramPort = 0] = await freePorts(3);
  const file = path.join(directory, "server.properties");
  await writeFile(file, settings(directory, { port, controllerPort, scramPort }));
  const format = ["kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAA", "-c", file];
  const user = `SCRAM-SHA-512=[name=${SCRAM_USER.username},password=${SCRAM_USER.password}]`;
  await run("java", ["-cp", classes, ...format, "--add-scram", user]);
  const log = aProgramLog(path.join(directory, "log"));
  let broker: ChildProcess | undefined;
  const kill = async (): Promise<void> => {
    if (broker === undefined) return;
    const ended = once(broker, "exit");
    if (broker.exitCode === null && broker.kill("SIGKILL")) await ended;
    broker = undefined;
  };
  const start = async ({ createsTopics } = { createsTopics: false }): Promise<void> => {
    const { stdio } = log;
    const started = spawn(
      "java",
      [
        "-Xmx256m",
        "-XX:TieredStopAtLevel=1",
        "-cp",
        classes,
        "kafka.Kafka",
        file,
        "--override",
        `auto.create.topics.enable=${createsTopics}`,
      ],
      { stdio },
    );
    broker = started;
    const startMs = performance.now();
    while (!(await answers(port))) {
      if (started.exitCode !== null || performance.now() - startMs > START_MS_MAX) {
        throw new Error(`Kafka did not start. It said:\n${log.tail()}`);
      }
      await sleep(200);
    }
  };
  cleanup.after(async () => {
    await kill();
    await rm(directory, { recursive: true, force: true });
  });
  await start();
  return { address: `127.0.0.1:${port}`, scramAddress: `127.0.0.1:${scramPort}`, kill, start };
}

/** Downloads Kafka once for each user. @returns the folder with its classes */
async function jars(): Promise<string> {
  const cache = path.join(homedir(), ".cache", "baton-test");
  const folder = path.join(cache, `kafka-${VERSION}`);
  if (existsSync(folder)) return folder;
  await mkdir(cache, { recursive: true });
  const fresh = await mkdtemp(path.join(cache, "fresh-"));
  await writeFile(path.join(fresh, "pom.xml"), POM);
  const goal = ["dependency:copy-dependencies", `-DoutputDirectory=${fresh}`];
  await run("mvn", ["-q", "-B", "-f", path.join(fresh, "pom.xml"), ...goal]);
  await rename(fresh, folder);
  return folder;
}

const settings = (
  directory: string,
  { port, controllerPort, scramPort }: Readonly<Record<string, number>>,
): string => `
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:${controllerPort}
listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort},SASL_PLAINTEXT://127.0.0.1:${scramPort}
advertised.listeners=PLAINTEXT://127.0.0.1:${port},SASL_PLAINTEXT://127.0.0.1:${scramPort}
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
log.dirs=${path.join(directory, "data")}
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
num.partitions=2
`;

function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("connect", () => resolve(true)).once("error", () => resolve(false));
    socket.once("connect", () => socket.destroy());
  });
}
