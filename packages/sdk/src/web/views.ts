/** Turns the JSON of jobs and runs into what the gRPC client shows: instants are dates, and absent is `undefined`. */
import type { Job } from "../jobs/views.ts";
import { fromBase64 } from "../values/bytes.ts";
import type { Run } from "../workflows/workflow-views.ts";

/** Users' data, in which `null` is a value. */
const PAYLOADS = new Set(["input", "result", "progress", "checkpoint", "output", "variables"]);
const INSTANT = /At$|^(?:at|since|until)$/;

/** @param job as it was parsed; it is changed */
export function toJob<Output>(job: Job<Output>): Job<Output> {
  revive(job);
  if (job.state === "succeeded") Reflect.set(job, "result", job.result ?? null);
  const input =
    job.inputContentType !== undefined && typeof job.input === "string"
      ? fromBase64(job.input)
      : job.input;
  return { ...job, input, attempts: job.attempts ?? [] };
}

/** @param run as it was parsed; it is changed */
export function toRun<Output>(run: Run<Output>): Run<Output> {
  revive(run);
  for (const step of run.steps) Reflect.deleteProperty(step, "output");
  return run.state === "succeeded" ? run : { ...run, output: run.output ?? undefined };
}

function revive(view: object): void {
  for (const [name, value] of Object.entries<unknown>({ ...view })) {
    if (PAYLOADS.has(name)) continue;
    if (value === null) Reflect.set(view, name, undefined);
    else if (typeof value === "object") revive(value);
    else if (typeof value === "string" && INSTANT.test(name))
      Reflect.set(view, name, new Date(value));
  }
}
