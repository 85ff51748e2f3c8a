/**
 * Which test files share a process, and which shard has them. A file's group depends on its path alone, not on the machine or its
 * load. Otherwise a failure that a neighbour causes could not be repeated.
 */
import { posix } from "node:path";

import { tierOf } from "./test-files.ts";
import { secondsOf, SECONDS } from "./test-weights.ts";

/** The files of one tier in an area share a process, because loading the server costs more than most files do. The first match counts. */
const AREAS: Readonly<Record<string, string>> = {
  sdk: "packages/sdk/**",
  tasks: "packages/tasks/**",
  engine: "packages/server/*/{engine,batches,db}/**",
  workflows: "packages/server/*/{workflows,functions,schedules}/**",
  cli: "packages/server/src/cli/**",
  integrations:
    "packages/server/test/{notifications,outbox,plugins,streams,triage,values,webhooks}/**",
  dashboard: "packages/dashboard/**",
  compat: "{packages/server/*,test}/compat/**",
  server: "packages/{server,torture}/**",
  other: "**",
};

/** These change their process or its whole PostgreSQL. Slow files and files with a weight have a process of their own anyway. */
export const ISOLATED: readonly string[] = [
  // Sets TMPDIR.
  "packages/tasks/src/data-analysis.ci.test.ts",
  // These register module hooks.
  "packages/tasks/src/import-file.ci.test.ts",
  "packages/tasks/src/load-tasks.ci.test.ts",
  "test/statements/statements.ci.test.ts",
  // Counts dead rows, which earlier files leave in a reused database.
  "packages/server/src/engine/background/dispatch/vacuumer.ci.test.ts",
  // Changes a setting of PostgreSQL.
  "packages/server/test/engine/absent-standby.ci.test.ts",
  // These register a tracer.
  "packages/server/test/tracing.ci.test.ts",
  "test/chat/telemetry.ci.test.ts",
];

/** These load every core for minutes, which would let the leases of other tests expire. Nothing runs beside them. */
export const EXCLUSIVE: readonly string[] = [
  "test/torture/kill.ci.test.ts",
  "test/deploy/image.slow.test.ts",
  "scripts/demo.slow.test.ts",
  // It also needs the default ports, of which another test's server or worker could take one.
  "test/quick-starts/quick-starts.slow.test.ts",
];

/** The files of one process. */
export interface Group {
  /** Example: `fast:engine`. For an isolated file, its path. */
  readonly name: string;
  readonly files: readonly string[];
  readonly seconds: number;
}

export interface Shard {
  /** From 1. */
  readonly number: number;
  readonly count: number;
}

export function groupNameOf(file: string): string {
  const tier = tierOf(file);
  if (tier === "slow" || ISOLATED.includes(file) || Object.hasOwn(SECONDS, file)) return file;
  const [area] = Object.entries(AREAS).find(([, glob]) => posix.matchesGlob(file, glob)) ?? [];
  return `${tier}:${area}`;
}

/** The longest first, so that no core is idle at the end of a run. */
export function groupsOf(all: readonly string[]): readonly Group[] {
  return [...Map.groupBy(all.toSorted(), groupNameOf)]
    .map(([name, files]) => ({
      name,
      files,
      seconds: files.reduce((sum, file) => sum + secondsOf(file), 0),
    }))
    .sort((left, right) => right.seconds - left.seconds);
}

/** One of `count` parts that take about equally long. */
export function shardOf(groups: readonly Group[], { number, count }: Shard): readonly Group[] {
  const seconds = Array.from({ length: count }, (): number => 0);
  return groups.filter((group) => {
    const least = Math.min(...seconds);
    const index = seconds.indexOf(least);
    seconds[index] = least + group.seconds;
    return index === number - 1;
  });
}
