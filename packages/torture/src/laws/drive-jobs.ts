/** Submits, cancels and repairs the generated jobs of ordered tasks and batch tasks. */
import type { Job } from "@baton/sdk";

import { judgeJobs } from "./judge-jobs.ts";
import { blocksWhenDead, pick, planJob, sharesOrder, type PlannedJob, type Shape } from "./plan.ts";
import type { Scenario } from "./scenario.ts";
import { isRedriven } from "./trace.ts";

export interface AcceptedJob extends PlannedJob {
  readonly id: string;
}

export const FINAL_STATES: ReadonlySet<unknown> = new Set(["succeeded", "dead", "cancelled"]);
const JOBS_MIN = 12;
const CANCEL_RATE = 0.3;

export async function driveJobs(scenario: Scenario, shape: Shape): Promise<void> {
  const { client, name, random, trace } = scenario;
  const jobs: AcceptedJob[] = [];
  while (jobs.length < JOBS_MIN) {
    const bulk = Array.from({ length: pick(random, [1, 1, 3, 9]) }, () => planJob(random, name));
    const requests = bulk.map(({ input }, index) => ({
      task: shape.name,
      input,
      options: {
        idempotencyKey: `${name}-${jobs.length + index}`,
        priority: pick(random, [0, 0, 10, 50]),
        delayMs: random() < 0.15 ? 150 : undefined,
      },
    }));
    const single = requests.length === 1 ? requests[0] : undefined;
    const handles = await scenario.insist<readonly { readonly id: string }[]>(async () =>
      single === undefined
        ? client.enqueueMany(requests)
        : [await client.enqueue(single.task, single.input, single.options)],
    );
    jobs.push(...bulk.map((job, index) => ({ ...job, id: handles[index]?.id ?? "" })));
    if (random() >= CANCEL_RATE) continue;
    const { id } = pick(random, jobs);
    trace.write({ kind: "cancel", jobId: id, attempt: 0 });
    await scenario.insistUnless("job_finished", () => client.job(id).cancel());
  }
  await finishJobs(scenario, shape, jobs);
}

/** Repairs dead jobs until all have ended, and judges them. */
export async function finishJobs(
  scenario: Scenario,
  shape: Shape,
  accepted: readonly AcceptedJob[],
): Promise<void> {
  const { client, trace, checks } = scenario;
  const blocks = blocksWhenDead(shape);
  let line = accepted;
  for (;;) {
    const [dead] = await untilOnlyBlocked(scenario, shape, line);
    if (dead === undefined) break;
    const { id: jobId, attempt } = dead;
    // Other keys have ended while this one was blocked.
    if (blocks) checks.push({ law: "ordering 4", violation: undefined });
    const repair = isRedriven(trace.read(), jobId) ? "skip" : dead.repair;
    const keepsPlace = blocks && repair === "redrive";
    if (!keepsPlace) line = line.filter(({ id }) => id !== jobId);
    if (blocks && !keepsPlace) {
      trace.write({ kind: "skip", jobId, attempt });
      await scenario.insist(() => client.limits.skip(jobId));
    }
    if (repair === "skip") continue;
    trace.write({ kind: keepsPlace ? "redrive" : "requeue", jobId, attempt });
    await scenario.insistUnless("job_not_dead", () => client.redrive(jobId));
    if (!keepsPlace) line = [...line, dead];
  }
  const jobs = await Promise.all(
    accepted.map(async ({ id, input }) => {
      return { ...(await scenario.insist(() => client.getJob(id))), input };
    }),
  );
  checks.push(...judgeJobs({ shape, jobs, facts: trace.read() }));
}

/** Waits until each job has ended or is behind a dead one. @returns the dead ones */
async function untilOnlyBlocked(
  scenario: Scenario,
  shape: Shape,
  line: readonly AcceptedJob[],
): Promise<readonly (AcceptedJob & Pick<Job, "attempt">)[]> {
  if (line.length === 0) return [];
  const jobIds = line.map(({ id }) => id);
  const law = shape.orderedBy.length > 0 ? "ordering 4" : "batches 2";
  return scenario.until("its jobs", async () => {
    const { jobs } = await scenario.client.listJobs({ jobIds }, { limit: jobIds.length });
    const blocked: AcceptedJob[] = [];
    const dead: (AcceptedJob & Pick<Job, "attempt">)[] = [];
    for (const job of line) {
      const { state = "missing", attempt = 0 } = jobs.find(({ id }) => id === job.id) ?? {};
      if (state === "dead") dead.push({ ...job, attempt });
      else if (FINAL_STATES.has(state)) continue;
      else if (!blocked.some(({ input }) => sharesOrder(shape, input, job.input))) {
        scenario.awaited = `job ${job.id}, which is ${state} and not blocked (${law})`;
        return undefined;
      }
      if (blocksWhenDead(shape)) blocked.push(job);
    }
    return dead;
  });
}
