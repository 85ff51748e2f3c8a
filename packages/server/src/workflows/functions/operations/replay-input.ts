/**
 * Finds the input with which `baton workflows check` must replay a run. If a template has made the run's input from an event, each worker
 * gets the input that the template of its own code makes. With the stored input, the check could pass code that then pauses the run.
 */
import { AppError } from "../../../base/errors.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import { show } from "../../../base/names.ts";
import { isPermitted } from "../../../base/scope.ts";
import { withRetry } from "../../../db/retry.ts";
import {
  currentMapping,
  templateHash,
  WHOLE_PAYLOAD,
} from "../../../engine/deployments/domain/templates.ts";
import type { RunFullRow } from "../../runs/store/run-read.ts";
import type { WorkflowContext } from "../../context.ts";

export interface SentTemplate {
  readonly kind: string;
  readonly name: string;
  readonly text?: Buffer | undefined;
}

/** If both fields are absent, the check uses the run's stored input. */
export interface ReplayInput {
  readonly input?: string;
  readonly inputProblem?: string;
}

export async function replayInput(
  { db, runs, caller }: WorkflowContext,
  row: RunFullRow,
  templates: readonly SentTemplate[],
): Promise<ReplayInput> {
  const { mapping: stored } = row.state;
  const own = templates.find(({ kind, name }) => kind === stored?.kind && name === stored.name);
  // A template can copy all of the event into the input, so it runs only for a caller that may read app events.
  if (own === undefined || (own.kind === "subscription" && !isPermitted(caller, "app_events:read")))
    return {};
  const problem = (reason: string): ReplayInput => ({
    inputProblem: `The run would wait, because the code's template for ${show(own.name)} cannot make its input: ${reason}`,
  });
  const bytes = own.text ?? Buffer.from(WHOLE_PAYLOAD);
  const json = parseJsonText(bytes, { bytesMax: bytes.length });
  if (json.kind !== "ok") return problem(json.message);
  if (templateHash(json.text) === stored?.hash) return {};
  const mapping = currentMapping(stored, row.input);
  if (mapping === undefined) return {};
  try {
    const input = await withRetry(db, () => runs.mapInput(db, mapping, json.text));
    return input === undefined ? problem("the event is no longer stored.") : { input };
  } catch (error) {
    if (!(error instanceof AppError) || error.code === "unavailable") throw error;
    return problem(error.message);
  }
}
