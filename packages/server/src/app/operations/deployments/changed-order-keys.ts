/** Finds jobs that later jobs could pass, because their order gets another key. */
import { show } from "../../../base/names.ts";
import { limitsOfTask } from "../../../engine/limits/dispatch/job-limits.ts";
import { LimitedJobs, type StoredLimit } from "../../../engine/limits/domain/job-limit.ts";
import { renamedOrders } from "../../../engine/limits/domain/renamed-order.ts";
import type { WorkerHello } from "../../../engine/workers/domain/worker-hello.ts";
import { limitList } from "../../../engine/limits/store/job-limit.ts";
import type { ScheduleContext } from "../../../schedules/operations/schedule-views.ts";
import { counted } from "../../domain/deployments/counted.ts";
import type { Danger } from "../../domain/deployments/deployment-view.ts";
import type { Difference } from "../../domain/deployments/difference.ts";
import { orderedJobs, type OrderedJob } from "../../store/unfinished-work.ts";

export async function changedOrderKeys(
  { reads, namespaceId }: ScheduleContext,
  { tasks }: WorkerHello,
  changes: readonly Difference[],
): Promise<readonly Danger[]> {
  const names = new Set(changes.filter(({ kind }) => kind === "limit").map(({ name }) => name));
  const isChanged = (one: Pick<StoredLimit, "name" | "ordered">): boolean =>
    one.ordered === true && names.has(one.name);
  const before = (await limitList(reads, namespaceId)).filter(isChanged);
  const after = tasks.flatMap(limitsOfTask).filter(isChanged);
  const moved = new Map(renamedOrders(before, after).map(({ from, to }) => [from, to]));
  const dangers: Danger[] = [];
  for (const old of before) {
    const heir = after.find(({ name }) => name === (moved.get(old.name) ?? old.name));
    if (heir === undefined || heir.key === old.key) continue;
    const limit = { ...heir, id: old.id, namespaceId };
    const count = async (isDead: boolean): Promise<number> =>
      (await orderedJobs(reads, old.id, isDead)).filter((job) => canBePassed(job, limit)).length;
    const [open, dead] = [await count(false), await count(true)];
    if (open + dead === 0) continue;
    const message = `The order of the limit ${show(old.name)} would get another key, so later jobs could pass ${counted(open, "unfinished job")} and ${counted(dead, "dead job")}. Let them finish, and redrive or skip the dead ones, before you deploy.`;
    dangers.push({ kind: "order_ends", message });
  }
  return dangers;
}

/** An unfinished job gets the new key besides its own, if its input has a value for it. A dead job keeps only its own. */
function canBePassed(job: OrderedJob, limit: StoredLimit & { readonly task: string }): boolean {
  const spec = {
    task: limit.task,
    input: job.input,
    inputContentType: job.inputContentType ?? undefined,
    tags: job.tags ?? undefined,
  };
  const { orderedKeys = [], problem } = new LimitedJobs([limit]).permitsOf(spec, job.queue);
  const own = job.keys.map((value) => `${limit.id}:${value}`);
  return problem !== undefined || (job.isDead && orderedKeys.some((key) => !own.includes(key)));
}
