/** What people see when a cluster has started: what runs where, and what to try. */
import path from "node:path";

import { countText } from "../../base/count-text.ts";
import { commandName, paint } from "../output/terminal.ts";
import { durationText } from "../output/time-text.ts";
import { addressOf, installationsOf, type ClusterPlan } from "../../local-cluster/cluster-plan.ts";
import type { ClusterProcess } from "../../local-cluster/cluster-process.ts";
import { INSTALL_COMMAND } from "../../local-cluster/database-cluster.ts";

export interface ClusterFacts {
  readonly plan: ClusterPlan;
  readonly processes: readonly ClusterProcess[];
  readonly directory: string;
  /** The option with which other commands find the cluster; empty for the usual place. */
  readonly directoryOption: string;
  readonly startMs: number;
  /** Whether the programs for database failover are installed. */
  readonly canBeFull: boolean;
  /** The plan of the previous start in this directory. */
  readonly before: ClusterPlan | undefined;
}

const { stderr } = process;

export function clusterText({
  plan,
  processes,
  directory,
  directoryOption,
  startMs,
  canBeFull,
  before,
}: ClusterFacts): string {
  const baton = commandName();
  const width = Math.max(...processes.map(({ name }) => name.length)) + 2;
  const dim = (text: string): string => paint("dim", text, stderr);
  const command = (text: string): string => `    ${paint("cyan", text, stderr)}`;
  const victim = processes.find(({ name }) => name === plan.servers.at(-1)?.name);
  const primary = processes.find(({ places }) => places.includes("primary"));
  const install = canBeFull ? "" : `, install Patroni and etcd (${INSTALL_COMMAND}), and run`;
  const size = `${countText(plan.servers.length, "server")}, ${countText(plan.workers.length, "worker")}`;
  return [
    "",
    `  ${paint("bold", size, stderr)}: ready after ${durationText(startMs)}.`,
    "",
    ...processes.map(
      ({ name, pid = "", places, isOld }) =>
        `  ${name.padEnd(width)}${dim(`pid ${pid}`.padEnd(13))}${places.join("   ")}${isOld ? dim("   ran already") : ""}`,
    ),
    "",
    `  ${dim("logs".padEnd(width))}${path.join(directory, "logs")}`,
    "",
    plan.proxy
      ? "  The proxy sends each call to the home of its namespace:"
      : "  Clients take the addresses of all servers, and use one that answers:",
    command(`export BATON_ADDRESS=${addressOf(plan)}`),
    command(`${baton} submit test_sleep '{"durationMs":20000}' --wait`),
    ...(plan.proxy
      ? [
          command(`${baton} submit echo '{}' --wait --namespace second`),
          "",
          "  Give a new namespace its home, and update the proxy:",
          command(`${baton} homes assign shop second`),
          command(`${startAgain(plan)}${directoryOption}`),
        ]
      : []),
    ...(!plan.proxy && plan.servers.length > 1 && victim?.pid !== undefined
      ? [
          "",
          "  Meanwhile kill a server, watch the job continue, and bring the server back:",
          command(`kill -9 ${victim.pid}`),
          command(`${baton} servers`),
          command(`${startAgain(plan)}${directoryOption}`),
        ]
      : []),
    ...(primary?.pid === undefined
      ? []
      : [
          "",
          "  Or kill the primary PostgreSQL with its Patroni. Another one is promoted after 20 seconds:",
          command(`kill -9 ${primary.pid} ${primary.databasePid ?? ""}`.trim()),
        ]),
    ...(plan.servers.length > 1 && processes.some(({ name }) => name === "postgres")
      ? [
          "",
          `  The database is single, so its loss stops the cluster. For failover${install}:`,
          command(`${startAgain(plan)} --full${directoryOption}`),
        ]
      : []),
    ...(plan.databases.length > 0 && before?.databases.length === 0
      ? [
          "",
          "  The earlier cluster has its jobs and schedules in another database. To run it again:",
          command(`${startAgain(before)}${directoryOption}`),
        ]
      : []),
    "",
    `  Stop everything: ${paint("cyan", `${baton} cluster stop${directoryOption}`, stderr)}`,
    "",
    "",
  ].join("\n");
}

function startAgain(plan: ClusterPlan): string {
  const { servers, workers, databases } = plan;
  const count = installationsOf(plan).length || 1;
  const kind = count > 1 ? ` --installations ${count}` : databases.length > 0 ? " --full" : "";
  return `${commandName()} cluster start --servers ${servers.length / count} --workers ${workers.length / count}${kind}`;
}
