/** `client.workflows.check`: reads the unfinished runs of a function, and replays its code over them. */
import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import { FUNCTION_STEP } from "../portable/run-text.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import { toWireRunFilter } from "./run-filter.ts";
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
  const filter = toWireRunFilter({ workflow: workflow.name, states: ["running"] });
  const pages = pagesOf((cursor) => ask(runs.list, { ...filter, cursor }));
  for await (const page of pages) {
    for (const { id: runId, generation, pinnedVersion } of page.runs) {
      // A deployment does not reach it.
      if (pinnedVersion !== undefined) continue;
      const records: StepRecord[] = [];
      for (let revision = 0, hasMore = true; hasMore;) {
        const part = await ask(runs.listRecords, { runId, revision });
        for (const record of part.records) records.push(record);
        ({ revision, hasMore } = part);
      }
      const run = toRun(await ask(runs.get, { runId }));
      // It may have ended or begun again meanwhile, and an earlier version may have been a graph.
      if (
        run.state === "running" &&
        run.generation === generation &&
        run.steps[0]?.name === FUNCTION_STEP
      )
        yield await check(run, records);
    }
  }
}
