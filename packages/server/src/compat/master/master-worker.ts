/** Workers in the words of proto.MasterService. */
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import type { WorkerState, WorkerView } from "../../engine/workers/domain/worker-view.ts";
import type { WorkerInfo } from "../gen/conductor/master.ts";

/** In place of the SDK of a worker that has registered with this service. Its name is the id that it gave. */
export const PUSHED_WORKER_SDK = "proto.WorkerService";

/** The tasks that every registered worker runs, with any payload. A capability with the value "true" names a further task. */
export const WORKER_TASKS: readonly string[] = [
  "image_processing",
  "web_scraping",
  "data_analysis",
  "test_sleep",
];

const STATUS = {
  active: "active",
  paused: "inactive",
  draining: "inactive",
  detached: "inactive",
  gone: "dead",
} as const satisfies Record<WorkerState, string>;
const STATUSES: readonly string[] = ["active", "inactive", "dead"];

/** Each connection of a registered worker is a worker of Baton. Of those with one id, the latest of the best state is kept. */
export function onePerWorker(workers: readonly WorkerView[]): readonly WorkerView[] {
  const rankOf = ({ state }: WorkerView): number => ["detached", "gone"].indexOf(state);
  const registered = workers
    .filter(({ sdk }) => sdk === PUSHED_WORKER_SDK)
    .toSorted((a, b) => rankOf(b) - rankOf(a) || a.connectedAt.getTime() - b.connectedAt.getTime());
  const kept = new Map(registered.map((worker) => [worker.name, worker]));
  return workers.filter((one) => one.sdk !== PUSHED_WORKER_SDK || kept.get(one.name) === one);
}

/** @throws AppError invalid_argument */
export function workerStatusFilter(statusFilter: string): (worker: WorkerView) => boolean {
  if (statusFilter === "") return () => true;
  if (STATUSES.includes(statusFilter)) return (worker) => STATUS[worker.state] === statusFilter;
  throw new AppError(
    "invalid_argument",
    `status_filter must be empty or one of ${STATUSES.join(", ")}, ` +
      `got ${JSON.stringify(cutText(statusFilter, 80))}`,
    { field: "status_filter" },
  );
}

/** The message of a worker; each of its tasks is a capability, and its labels are too. */
export function masterWorkerMessage(worker: WorkerView): WorkerInfo {
  const tasks = worker.tasks.map((task) => [task, "true"] as const);
  return {
    id: worker.sdk === PUSHED_WORKER_SDK ? worker.name : worker.id,
    address: worker.host,
    maxConcurrentJobs: worker.slots,
    activeJobs: worker.runningCount,
    status: STATUS[worker.state],
    lastHeartbeat: worker.seenAt,
    capabilities: { ...Object.fromEntries(tasks), ...worker.labels },
  };
}
