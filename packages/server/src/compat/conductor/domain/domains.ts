/** Conductor's domains are queues. */
import { isJsonObject } from "../../../base/json/exact-json.ts";
import { checkName } from "../../../base/names.ts";
import { DEFAULT_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { StepDefinition } from "../../../workflows/definitions/domain/definition.ts";
import { looseText } from "./references.ts";

/** The queue of one domain of a list. */
export function queueOf(domain: string): string {
  return ["", "NO_DOMAIN"].includes(domain.trim()) ? DEFAULT_QUEUE : domain.trim();
}

/** For a step that starts a workflow. Who will poll is not known yet, so the last of several domains counts. */
export function childQueues(taskToDomain: unknown): Pick<StepDefinition, "queues"> {
  if (!isJsonObject(taskToDomain)) return {};
  const queues = Object.entries(taskToDomain)
    .map(([task, domains]) => [task, queueOf(looseText(domains).split(",").at(-1) ?? "")] as const)
    .filter(([, queue]) => checkName("taskToDomain", queue) === undefined);
  return queues.length === 0 ? {} : { queues: Object.fromEntries(queues) };
}
