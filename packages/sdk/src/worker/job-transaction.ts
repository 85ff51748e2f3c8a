/** `ctx.transaction` of a plain job: gives each call a key, under which it commits once like the step of a function. */
import { refuse } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import { trusted } from "../base/trusted.ts";
import { runOnce } from "../functions/step-transaction.ts";
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import type { HandlerContext } from "../jobs/context.ts";
import { FollowUps } from "../transport/follow-ups.ts";
import { withFollowUps } from "../transport/outage-wait.ts";
import type { LargeIntegers } from "../values/large-integers.ts";

const NAME = /^[^\p{Cc}\p{Cs}]{1,128}$/u;

interface Owner {
  readonly job: Pick<LeasedJob, "jobId" | "runId" | "idempotencyKey">;
  readonly largeIntegers?: LargeIntegers;
  watchSignal(): AbortSignal;
}

/** For one call of a handler. */
export function jobTransactions(attempt: Owner): HandlerContext["transaction"] {
  const { jobId, runId, idempotencyKey = jobId } = attempt.job;
  const used = new Set<string>();
  return async (name, database, run) => {
    if (typeof name !== "string" || !NAME.test(name))
      refuse(
        `the first argument of ctx.transaction must be a name of 1 to 128 characters, got ${shown(name)}`,
      );
    if (typeof run !== "function")
      refuse(`transaction ${name} needs a function after its database, got ${shown(run)}`);
    // In a loop, the second call would find the result of the first, and skip its own writes.
    if (used.has(name))
      refuse(
        `the handler has already run the transaction "${name}"; give each one its own name, such as one with the id of its row`,
      );
    used.add(name);
    // The key begins with what keeps its row from being pruned. The Python SDK makes the same key.
    const key = `${runId ?? jobId}:job:${idempotencyKey}:${name}`;
    const own = {
      idempotencyKey: key,
      signal: attempt.watchSignal(),
      isOfJob: true,
      largeIntegers: attempt.largeIntegers,
    };
    // A retry skips a transaction that has committed. With the handler's numbers, a later equal call would take the skipped call's key.
    const followUps = new FollowUps(key);
    try {
      return trusted(
        await runOnce(database, own, (tx) => withFollowUps(followUps, () => run(trusted(tx)))),
      );
    } catch (error) {
      // The handler may try again, as after a serialization failure.
      used.delete(name);
      throw error;
    } finally {
      followUps.end();
    }
  };
}
