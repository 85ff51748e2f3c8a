/** Finds unfinished jobs and runs whose input the schema in force accepts, and the new one refuses. */
import { hasOpaque } from "@baton/sdk/internal";

import type { CheckedManifest } from "../../../engine/deployments/dispatch/check-manifest.ts";
import { targetText, workflowOfTarget } from "../../../engine/deployments/domain/manifest.ts";
import { fitOf, templatesIn } from "../../../engine/deployments/domain/templates.ts";
import type { WorkerHello } from "../../../engine/workers/domain/worker-hello.ts";
import { inputSchemasOf, schemaIn } from "../../../engine/workers/domain/input-schemas.ts";
import { taskList } from "../../../engine/queues/store/lane.ts";
import type { WorkflowContext } from "../../../workflows/context.ts";
import { workflowFind } from "../../../workflows/definitions/store/workflow.ts";
import { counted } from "../../domain/deployments/counted.ts";
import type { Danger } from "../../domain/deployments/deployment-view.ts";
import { jobInputsOf, runInputsOf, type WorkInput } from "../../store/unfinished-work.ts";

export async function refusedInputs(
  { reads, namespaceId, runInputs: inputs }: WorkflowContext,
  hello: WorkerHello,
  checked: CheckedManifest,
): Promise<readonly Danger[]> {
  const dangers: Danger[] = [];
  for (const [task, schema] of inputSchemasOf(hello)) {
    const workflow = workflowOfTarget(task);
    const before = schemaIn(
      workflow === undefined
        ? (await taskList(reads, namespaceId, 1, [task]))[0]
        : await workflowFind(reads, namespaceId, workflow),
    );
    if (before === schema) continue;
    const work = await (workflow === undefined
      ? jobInputsOf(reads, namespaceId, task)
      : runInputsOf(reads, namespaceId, workflow));
    const refusedBy = (own: string, some: readonly WorkInput[]) =>
      inputs.refused(
        namespaceId,
        some.map((one) => ({ ...one, schema: own })),
      );
    const refused = await refusedBy(
      schema,
      work.filter((one) => !hasOpaque(one.input) && !isMadeAgain(checked, task, one)),
    );
    const already = new Set(
      before === undefined ? [] : (await refusedBy(before, refused)).map(({ id }) => id),
    );
    const [first, ...others] = refused.filter(({ id }) => !already.has(id));
    if (first === undefined) continue;
    const noun = workflow === undefined ? "unfinished job" : "unfinished run";
    const message = `The new input schema of the ${targetText(task)} refuses ${counted(others.length + 1, noun)}, such as ${first.id}. Accept the former inputs too, or keep an old worker until that work is done.`;
    dangers.push({ kind: "input_refused", message });
  }
  return dangers;
}

/** The new code never sees an input that another template has made. */
function isMadeAgain(
  { outline, definitions }: CheckedManifest,
  task: string,
  { mapping }: WorkInput,
): boolean {
  if (mapping === null) return false;
  const own = outline.declarations.flatMap(({ kind, target }, index) =>
    kind === mapping.kind && target === task ? templatesIn(definitions[index]) : [],
  );
  return fitOf(mapping, own) !== "fits";
}
