/** A user's program for this release. It is only compiled. Never adapt it to the SDK. */
import { createClient, task, type EnqueueNext, type TaskContext } from "@baton/sdk";
import { testContext } from "@baton/sdk/testing";

const double = task({ name: "double", run: (n: number) => n * 2 });

async function annotated(n: number, ctx: TaskContext): Promise<number> {
  ctx.job.namespace satisfies string;
  ctx.enqueue satisfies EnqueueNext;
  // @ts-expect-error The input is checked.
  await ctx.enqueue(double, "two");
  await ctx.enqueue<string>("by-name", n, { keepTags: true });
  return (await ctx.enqueue(double, n)).result();
}

const inferred = task({
  name: "inferred",
  run: (n: number, ctx) => {
    // @ts-expect-error It is a string.
    ctx.job.namespace satisfies number;
    return annotated(n, ctx);
  },
});
const { job, fence, signal, progress, heartbeat, log, enqueue } = testContext({ namespace: "a" });
const handMade: TaskContext = { job, fence, signal, progress, heartbeat, log, enqueue };
await inferred.run(1, handMade);
await task({ name: "annotated", run: annotated }).run(1, testContext());
(await createClient().workers()).some((worker) => worker.state === "paused") satisfies boolean;
