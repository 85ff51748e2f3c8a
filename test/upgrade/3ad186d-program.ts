/** A user's program for this release. It is only compiled. Never adapt it to the SDK. */
import {
  createClient,
  createWorker,
  task,
  type JobHandle,
  type JobInfo,
  type TaskContext,
} from "@baton/sdk";

const ignore = (): void => undefined;
const double = task({ name: "double", run: (n: number, ctx: TaskContext) => n * ctx.job.attempt });
const job: JobInfo = {
  ...{ id: "a", task: "double", queue: "default", tags: [], createdAt: new Date() },
  ...{ attempt: 1, maxAttempts: 3, failureCount: 0, priority: 0 },
};
const handMade: TaskContext = {
  job,
  fence: { jobId: job.id, attempt: 1 },
  signal: new AbortController().signal,
  progress: ignore,
  heartbeat: ignore,
  log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
};
(await double.run(1, handMade)) satisfies number;

createWorker({
  tasks: [double],
  onError: (_error, failed: JobInfo | undefined) => void failed?.id,
});
const client = createClient();
(await client.enqueueMany(double, [1, 2])) satisfies readonly JobHandle<number>[];
(await client.workers()).some((worker) => worker.state === "draining") satisfies boolean;
