/** `baton import kubernetes` */
import type { AppliedSchedule, Client } from "@baton/sdk";

import { isJsonObject } from "../../base/json/exact-json.ts";
import { problemText, type Definition, type FileProblem } from "../../config/definition-file.ts";
import { useClient, type ClientFlags } from "../client.ts";
import { readDefinitionFile } from "../input/definitions.ts";
import { requestOf } from "../input/schedule-file.ts";
import { countText } from "../../base/count-text.ts";
import { withPlainOptions } from "../output/json-text.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import { schedulesText } from "../output/schedule-text.ts";
import { commandName } from "../output/terminal.ts";
import { warn } from "../output/warnings.ts";
import { readCronJob, type ReadCronJob } from "./cron-job.ts";
import {
  checkSource,
  presentSchedules,
  problemsOf,
  type ImportedSchedule,
} from "./imported-schedule.ts";
import { CliError } from "../../base/shell/cli-error.ts";

export interface KubernetesFlags extends ClientFlags {
  readonly prefix: string;
  readonly timeZone?: string;
  readonly source: string;
  readonly dryRun?: true;
}

type Accepted = Extract<ReadCronJob, { readonly kind: "schedule" }> &
  ImportedSchedule & { readonly file: string };

/** Imports the CronJobs that it can. @throws CliError invalid_file, afterwards, for the others */
export async function importKubernetes(
  files: readonly string[],
  flags: KubernetesFlags,
): Promise<void> {
  checkSource(flags.source);
  const problems: FileProblem[] = [];
  const read = await readAll(files, flags, problems);
  if (read.length + problems.length === 0)
    throw new CliError("invalid_file", `No CronJob is in ${files.join(", ")}.`);
  // A dry run works without a server, so its connect timeout is 0.
  const owners = await useClient(
    flags,
    (client) => ownersOf(client, flags.prefix),
    flags.dryRun && 0,
  ).catch((error: unknown) => {
    if (flags.dryRun === undefined) throw error;
    note(`No schedules were read from ${flags.address}, so names were not compared.`);
    return new Map<string, string | undefined>();
  });
  const accepted = read.filter(({ entry: { name }, file, place }) => {
    if (!owners.has(name) || owners.get(name) === flags.source) return true;
    problems.push({
      file,
      ...place,
      message: `the schedule ${name} exists and has another source; use --prefix`,
    });
    return false;
  });
  if (flags.dryRun) {
    for (const { entry } of accepted.filter(({ isSuspended }) => isSuspended))
      warn(`${entry.name} is suspended. The import pauses it; baton schedules apply would not.`);
    await writeJson({ schedules: accepted.map(({ entry }) => entry) });
  } else if (accepted.length > 0) {
    await useClient(flags, (client) => apply(client, accepted, new Set(owners.keys()), flags));
  }
  if (accepted.length > 0) note(needsText(accepted));
  if (problems.length === 0) return;
  const lines = problems.map(problemText).join("\n");
  throw new CliError("invalid_file", `Some CronJobs cannot be imported:\n${lines}`, { problems });
}

async function readAll(
  files: readonly string[],
  flags: KubernetesFlags,
  problems: FileProblem[],
): Promise<readonly Accepted[]> {
  const accepted = new Map<string, Accepted>();
  for (const file of files) {
    // Manifests have file modes such as 0644, and Kubernetes refuses a number where it expects text.
    const read = await readDefinitionFile(file, { acceptsAmbiguities: true });
    problems.push(...read.problems);
    for (const { value, placeOf } of read.definitions.flatMap(cronJobsIn)) {
      const job = readCronJob(withPlainOptions(value), flags);
      if (job.kind === "problems") {
        problems.push(
          ...job.problems.map(({ field, message }) => ({ file, ...placeOf(field), message })),
        );
        continue;
      }
      const one = { ...job, file, place: placeOf("spec.schedule") };
      const own = [...problemsOf(file, one)];
      if (accepted.has(job.entry.name))
        own.push({
          file,
          ...placeOf("metadata.name"),
          message: `${job.entry.name} is there twice`,
        });
      problems.push(...own);
      if (own.length === 0) accepted.set(job.entry.name, one);
      if (job.ignored.length > 0)
        warn(`${job.entry.name}: these fields have no effect: ${job.ignored.join(", ")}`);
    }
  }
  return [...accepted.values()];
}

/** `kubectl get` prints a list. Objects of other kinds are skipped. */
function cronJobsIn({ value, placeOf }: Definition): readonly Definition[] {
  if (!isJsonObject(value)) return [];
  const { kind, items } = value;
  if (!Array.isArray(items)) return kind === "CronJob" ? [{ value, placeOf }] : [];
  return items.flatMap((item: unknown, index) =>
    cronJobsIn({
      value: kind === "CronJobList" && isJsonObject(item) ? { kind: "CronJob", ...item } : item,
      placeOf: (field) => placeOf(`items[${index}].${field}`),
    }),
  );
}

async function ownersOf(
  client: Client,
  namePrefix: string,
): Promise<Map<string, string | undefined>> {
  const present = await presentSchedules(client, namePrefix);
  return new Map(present.map(({ name, source }) => [name, source?.name]));
}

/** In a leap year, so that every cron line has a tick. */
const FAR_AHEAD = "2096-01-01T00:00:00Z";

async function apply(
  client: Client,
  accepted: readonly Accepted[],
  present: ReadonlySet<string>,
  { source, json }: KubernetesFlags,
): Promise<void> {
  const created = new Set<string>();
  for (const { entry } of accepted.filter(({ isSuspended }) => isSuspended)) {
    // A schedule must exist to be paused, and must not tick in between.
    if (!present.has(entry.name)) {
      await client.schedules.apply([{ ...requestOf(entry), startAt: FAR_AHEAD }], { source });
      created.add(entry.name);
    }
    await client.schedules.pause(entry.name, { reason: "suspended in Kubernetes" });
  }
  const applied = await client.schedules.apply(
    accepted.map(({ entry }) => requestOf(entry)),
    { source },
  );
  const items: AppliedSchedule[] = applied.map((one) =>
    created.has(one.name) ? { ...one, result: "created" } : one,
  );
  if (json) return writeJson({ items });
  await writeLine(
    schedulesText(await Promise.all(items.map(({ name }) => client.schedules.get(name)))),
  );
}

function needsText(accepted: readonly Accepted[]): string {
  const images = new Set(accepted.map(({ image }) => image));
  const secrets = new Set(accepted.flatMap((one) => one.secrets));
  return [
    `\n${countText(accepted.length, "schedule")}. Suspend their CronJobs, or both will run. They need a worker that may run their images:`,
    `  BATON_TASKS_CONTAINER_IMAGES=${[...images].join(",")} ${commandName()} worker`,
    "On Docker and Podman, containers have no network unless their input names one; see docs/containers.md.",
    ...(secrets.size === 0 ? [] : ["Set their secrets:"]),
    ...[...secrets].map((name) => `  ${commandName()} secrets set ${name} --only-tasks container`),
  ].join("\n");
}
