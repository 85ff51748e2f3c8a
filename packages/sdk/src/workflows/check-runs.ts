/** `client.workflows.check`: reads the unfinished runs of a function, and replays its code over them. */
import { toWireSubscription } from "../app-events/app-events.ts";
import { subscriptionsOf } from "../app-events/subscriptions-of.ts";
import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { InputTemplate, ListStepRecordsResponse } from "../gen/baton/v1/workflow.ts";
import { FUNCTION_STEP } from "../portable/run-text.ts";
import { schedulesOf, toWireSchedule } from "../schedules/schedule-message.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import { toWireListFilter } from "./run-filter.ts";
import { extrasOf, isWorkflow, type Workflow } from "./workflow-builder.ts";
import { toRun } from "./workflow-message.ts";
import type { FunctionCheck } from "./workflow-views.ts";

export async function* checkRuns(
  { services: { runs }, ask }: Calls,
  workflow: Workflow,
): AsyncGenerator<FunctionCheck> {
  const { check } = (isWorkflow(workflow) && extrasOf(workflow).function) || {};
  if (check === undefined)
    throw new BatonError(
      "invalid_argument",
      `check needs a workflow with run(input, ctx), got ${shown(workflow)}`,
    );
  const code = { templates: await templatesOf(workflow) };
  const filter = toWireListFilter({ workflow: workflow.name, states: ["running"] });
  const pages = pagesOf((cursor) => ask(runs.list, { ...filter, cursor }));
  for await (const page of pages) {
    for (const { id: runId, generation, pinnedVersion } of page.runs) {
      // A pinned run stays on its code version, so a deployment does not affect it.
      if (pinnedVersion !== undefined) continue;
      const records: StepRecord[] = [];
      let first: ListStepRecordsResponse | undefined;
      for (let revision = 0, hasMore = true; hasMore;) {
        const part = await ask(runs.listRecords, {
          runId,
          revision,
          code: first ? undefined : code,
        });
        first ??= part;
        for (const record of part.records) records.push(record);
        ({ revision, hasMore } = part);
      }
      const stored = await ask(runs.get, { runId });
      const run = toRun({ ...stored, input: first?.input ?? stored.input });
      const mismatch = first?.inputProblem;
      // The run may have ended or restarted while its records were read. Also, its version of the workflow may be a graph.
      if (
        run.state === "running" &&
        run.generation === generation &&
        run.steps[0]?.name === FUNCTION_STEP
      )
        yield mismatch === undefined
          ? await check(run, records)
          : { runId, mismatch, newSteps: [], unusedSteps: [] };
    }
  }
}

async function templatesOf(workflow: Workflow): Promise<InputTemplate[]> {
  const subscriptions = subscriptionsOf([], [workflow]).map(({ spec }) => toWireSubscription(spec));
  // A schedule that cannot be encoded is skipped, as a worker would skip it.
  const schedules = await Promise.all(
    schedulesOf(workflow).map((one) =>
      toWireSchedule({ ...one, isDefinition: true }).catch(() => []),
    ),
  );
  return [
    ...subscriptions.map(({ event, input }) => ({
      kind: "subscription",
      name: event,
      text: input,
    })),
    ...schedules.flat().map(({ name, job }) => ({
      kind: "schedule",
      name,
      text: job?.input.length ? job.input : Buffer.from("null"),
    })),
  ];
}
