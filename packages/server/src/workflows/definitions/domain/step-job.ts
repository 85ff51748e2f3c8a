/** The job that a step's definition describes. */
import { optionsAt, pickOptions } from "@baton/sdk/internal";

import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import { SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { StepDefinition } from "./definition.ts";

/** Without the delay, which belongs to the step. */
const { delayMs: _delayMs, ...JOB_ROWS } = optionsAt("step");

/** The job of a step: of its task, or of the built-in task that does what the step says. */
export function jobOf(definition: StepDefinition): JobTarget | undefined {
  const { task, script, largeIntegers, jq, http, container, input = null } = definition;
  const jobFor = (name: string, given: unknown): JobTarget => ({
    ...pickOptions(JOB_ROWS, definition),
    task: name,
    input: JSON.stringify(given),
  });
  if (task !== undefined) return jobFor(task, input);
  if (container !== undefined) return jobFor("container", container);
  const systemJobFor = (name: string, given: unknown): JobTarget => ({
    queue: SYSTEM_QUEUE,
    ...jobFor(name, given),
  });
  if (script !== undefined)
    return systemJobFor("script", { code: literal(script), input, largeIntegers });
  if (jq !== undefined) return systemJobFor("jq", { filter: literal(jq), input });
  return http === undefined ? undefined : systemJobFor("http", http);
}

/** Escapes `${`, so that code is not filled in as a template. In JavaScript, `${` belongs to the code's own template literals. */
function literal(text: string): string {
  return text.replaceAll("${", () => "$${");
}
