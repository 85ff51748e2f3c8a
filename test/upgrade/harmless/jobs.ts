/** Shortcuts for programs that submit jobs. */
import type * as Sdk from "@baton/sdk";
import type * as Tasks from "@baton/tasks";

import type { Site } from "./site.ts";

export const RETRY_AT_ONCE = { strategy: "fixed", baseMs: 1, jitter: "none" } as const;

/** The task `same`, which returns its input. */
export function same({ sdk }: Site, options: object = {}): Sdk.Task<unknown> {
  return sdk.task({ name: "same", run: (input: unknown) => input, ...options });
}

/** Waits until the task has at least so many jobs, and until they have ended. @returns their ends, oldest first */
export async function endsOfTask(site: Site, task: string, count: number): Promise<unknown[]> {
  const jobs = await site.until(`${count} jobs of ${task}`, async () => {
    const found = await Array.fromAsync(site.client.jobs({ task }));
    return found.length >= count && found;
  });
  return Promise.all(jobs.reverse().map((job) => site.endOfJob(job)));
}

/** Submits a table with `baton submit --file`. @returns the inputs of its jobs, or the command's error */
export async function submitTable(site: Site, csv: string): Promise<unknown> {
  await site.work({ tasks: [same(site)] });
  const { exitCode, stderr } = await site.baton([
    "submit",
    "same",
    "--file",
    site.file("jobs.csv", csv),
  ]);
  return exitCode === 0 ? endsOfTask(site, "same", 1) : stderr;
}

/** Runs the built-in task `data_analysis`. @returns the rows of its result, or how the job has failed */
export async function analyse(site: Site, text: string, sql: string): Promise<unknown> {
  const { builtInTasks } = await site.import<typeof Tasks>("@baton/tasks");
  await site.work({ tasks: builtInTasks({}).filter(({ name }) => name === "data_analysis") });
  const end = await site.endOfJob(
    site.client.enqueue("data_analysis", { source: { text }, format: "csv", sql }),
  );
  return end instanceof Object && "rows" in end ? end.rows : end;
}

/** Starts `baton worker` with the task `container`, until the program ends. */
export async function workOnContainers(
  site: Site,
  variables: Readonly<Record<string, string>>,
): Promise<void> {
  const ended = site.baton(["worker", "--lease-ms=120000"], {
    BATON_TASKS_CONTAINER_IMAGES: "*",
    ...variables,
  });
  await Promise.race([
    ended,
    site.until("the worker", async () => (await site.client.workers()).length > 0),
  ]);
}
