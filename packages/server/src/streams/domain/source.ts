/** Names the source of chunks. Attempts with the same source replace each other, also across the jobs of a repair. */
import { unpackStep, type Program } from "../../workflows/definitions/domain/program.ts";
import type { RunState } from "../../workflows/runs/domain/run-state.ts";

export interface SourceJob {
  readonly id: string;
  /** See `packStep`. */
  readonly step: number;
  readonly branch: number | null;
  readonly effect_key: string;
  readonly is_cancelled: boolean;
}

/** @param stepName of a step that runs in the job of its function @returns undefined if the run has abandoned the job */
export function sourceInRun(
  program: Program,
  state: Partial<RunState>,
  job: SourceJob,
  stepName: string,
): string | undefined {
  if (state.isRestarting === true) return undefined;
  const { function: own } = state;
  if (own !== undefined)
    return own.job?.id === job.id ? stepName || job.id : own.waits[job.step]?.name;
  const { step, execution } = unpackStep(job.step);
  const defined = program.steps[step];
  if (defined === undefined || program.dialect !== undefined) return job.id;
  if (job.is_cancelled && state.open?.[step] !== execution) return undefined;
  // A compensation runs once for each thing that it undoes.
  if (defined.compensates !== undefined) return `${defined.name}[${job.effect_key}]`;
  let path = job.branch === null ? "" : `[${job.branch}]`;
  for (let { block } = defined; block !== undefined; block = program.steps[block]?.block) {
    const loop = state.loops?.[block];
    if (loop !== undefined) path = `[${loop.iteration - 1}]${path}`;
  }
  return defined.name + path;
}
