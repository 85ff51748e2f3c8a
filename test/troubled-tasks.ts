/** Tasks that crash or block their worker. Each start appends its task's name and pid to the file in its input. */
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { Fatal, task, workflow, type HandlerContext } from "@baton/sdk";

interface Input {
  readonly file: string;
  readonly ms?: number;
  readonly next?: "crash" | "throw" | "wait" | "enqueue";
  readonly secret?: string;
}

function note(name: string, { file }: Input): void {
  appendFileSync(file, `${name} ${process.pid}\n`);
}

function blockFor(ms = 0): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

export const crash = task({
  name: "crash",
  maxAttempts: 1,
  run: async (input: Input) => {
    note("crash", input);
    await sleep(100);
    process.kill(process.pid, "SIGKILL");
  },
});

const mailStarted = Promise.withResolvers<void>();

export const mail = task({
  name: "mail",
  abortOnLeaseExpiry: true,
  maxAttempts: 1,
  run: (input: Input, { signal }) => {
    mailStarted.resolve();
    return sleep(input.ms, "sent", { signal });
  },
});

/** Blocks once a mail has started in its process. */
export const block = task({
  name: "block",
  abortOnLeaseExpiry: true,
  maxAttempts: 1,
  run: async (input: Input) => {
    await mailStarted.promise;
    await sleep(50);
    blockFor(input.ms);
    note("block", input);
  },
});

export const isolated = task({
  name: "isolated",
  maxAttempts: 1,
  cancelGraceMs: 500,
  isolate: import.meta.url,
  run: async (input: Input, ctx: HandlerContext): Promise<string | undefined> => {
    ctx.log.info("started", { secret: input.secret });
    ctx.progress({ done: 1 });
    note("isolated", input);
    blockFor(input.ms);
    if (input.next === "crash") process.exit(3);
    if (input.next === "throw") throw new Fatal(`refused ${input.secret}`, { code: "refused" });
    if (input.next === "wait") await sleep(600_000, null, { signal: ctx.signal }).catch(() => null);
    if (input.next === "enqueue") return (await ctx.enqueue(mail, input)).result();
    return ctx.signal.aborted ? "aborted" : "done";
  },
});

export const mailing = workflow({
  name: "mailing",
  steps: (flow) => flow.task("send", mail, { file: "", ms: 1_000 }).output,
});
