/** Passes a submit through enqueue middleware, in clients and in servers. */
import { shown } from "../base/shown.ts";
import type { AcceptedJob, EnqueueMiddleware, PendingJob } from "./middleware.ts";

export interface EnqueueLayer {
  readonly enqueue: EnqueueMiddleware;
  /** Makes the error for a middleware that breaks its contract. */
  readonly fault: (problem: string) => Error;
  /** Gets what the middleware throws after the jobs were accepted. */
  readonly onLateError: (error: unknown) => void;
}

/** Submits at most once. @throws what `submit` throws, or what a layer throws before it has called `next` */
export async function aroundEnqueue<Result extends AcceptedJob>(
  [layer, ...inner]: readonly EnqueueLayer[],
  jobs: readonly PendingJob[],
  namespace: string,
  submit: (jobs: readonly PendingJob[]) => Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  if (layer === undefined) return submit(jobs);
  const { length } = jobs;
  let sent: Promise<readonly Result[]> | undefined;
  let isOver = false;
  const send = async (changed: readonly PendingJob[]): Promise<readonly AcceptedJob[]> => {
    if (isOver || sent !== undefined) throw layer.fault("must call next once, before it returns");
    if (!Array.isArray(changed) || changed.length !== length) {
      throw layer.fault(`must pass next an array of ${length} jobs, got ${shown(changed)}`);
    }
    // Options that the middleware omits are kept. A job that lost its idempotency key by accident could run twice.
    const whole = (changed as readonly PendingJob[]).map((job, index) => ({
      ...job,
      options: { ...jobs[index]?.options, ...job.options },
    }));
    sent = aroundEnqueue(inner, whole, namespace, submit);
    return (await sent).map(({ jobId, isDuplicate }) => ({ jobId, isDuplicate }));
  };
  try {
    await layer.enqueue(jobs, { namespace }, (changed = jobs) => handled(send(changed)));
  } catch (error) {
    if (sent === undefined) throw error;
    await sent;
    layer.onLateError(error);
  } finally {
    isOver = true;
  }
  if (sent === undefined) throw layer.fault("returned without calling next");
  return sent;
}

/** Marks a promise as handled, so that a middleware that does not await `next` causes no unhandled rejection. */
export function handled<Value>(promise: Promise<Value>): Promise<Value> {
  promise.catch(() => undefined);
  return promise;
}
