import { setImmediate as nextTurn } from "node:timers/promises";

import { resource } from "../../base/schema.ts";
import { Run } from "../../workflows/runs/domain/run-schemas.ts";
import type { RunView } from "../../workflows/runs/domain/run-view.ts";
import { viewJson } from "../http/view-json.ts";

/**
 * How many steps are serialized in one turn of the event loop. The number is large, so that one run is finished before further runs are
 * read into memory.
 */
const STEPS_PER_TURN = 5_000;

const { steps: Steps, ...others } = Run.properties;
const WithoutSteps = resource(others);

/** Serializes a run. It yields to the event loop in between, because 50,000 steps would block other calls for a second. */
export async function runJson(run: RunView): Promise<string> {
  const parts: string[] = [];
  for (let first = 0; first < run.steps.length; first += STEPS_PER_TURN) {
    if (first > 0) await nextTurn();
    parts.push(viewJson(Steps, run.steps.slice(first, first + STEPS_PER_TURN)).slice(1, -1));
  }
  return `${viewJson(WithoutSteps, run).slice(0, -1)},"steps":[${parts.join(",")}]}`;
}
