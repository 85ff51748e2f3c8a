/**
 * Finds the run, step name and loop iteration of a job, which a polling worker gets with the job. It is used for jobs
 * without a journal entry, such as those of a graph. For an interpreted run, `entryPlace` answers instead.
 *
 * This file is an optimisation of that lookup. All calls of one event-loop tick share one statement. Runs are cached, so the later steps of
 * a run usually need no statement.
 */
import { isolate } from "../../../db/isolate.ts";
import { unpackStep, type Program } from "../../definitions/domain/program.ts";
import type { StepContext } from "../../runs/domain/run-view.ts";
import type { RunContextRow } from "../../runs/store/run-read.ts";

export interface PolledRun {
  readonly row: RunContextRow;
  readonly program: Program;
}

interface RememberedRun extends PolledRun {
  readonly readAtMs: number;
}

interface ReadRuns {
  readonly runs: ReadonlyMap<string, PolledRun>;
  /** By run id, the errors of the runs that could not be read. */
  readonly errors: ReadonlyMap<string, unknown>;
}

/** A statement that will be sent at the end of this event-loop tick. */
interface Reading {
  readonly runIds: Set<string>;
  readonly runs: Promise<ReadRuns>;
}

const REMEMBERED_MAX = 10_000;
/** Cached runs expire, because a restart can give a run another version of its workflow. */
const AGE_MS_MAX = 10_000;

export class PolledSteps {
  readonly #load: (runIds: readonly string[]) => Promise<readonly PolledRun[]>;
  readonly #remembered = new Map<string, RememberedRun>();
  #next: Reading | undefined;

  constructor(load: (runIds: readonly string[]) => Promise<readonly PolledRun[]>) {
    this.#load = load;
  }

  /** The step of each job, in the order of the jobs. It is undefined for a run that has ended and is not cached. */
  async find(
    jobs: readonly { readonly runId: string; readonly step: number }[],
  ): Promise<readonly (StepContext | undefined)[]> {
    const found = jobs.map(({ runId }) => this.#recall(runId));
    const missing = jobs.filter((_, index) => found[index] === undefined);
    const read = missing.length === 0 ? undefined : await this.#read(missing);
    return jobs.map(({ runId, step }, index) => {
      if (read?.errors.has(runId) === true) throw read.errors.get(runId);
      const run = found[index] ?? read?.runs.get(runId);
      return run && stepContextOf(run, step);
    });
  }

  #recall(runId: string): PolledRun | undefined {
    const run = this.#remembered.get(runId);
    if (run === undefined || performance.now() - run.readAtMs < AGE_MS_MAX) return run;
    this.#remembered.delete(runId);
    return undefined;
  }

  #read(jobs: readonly { readonly runId: string }[]): Promise<ReadRuns> {
    const { runIds, runs } = (this.#next ??= this.#open());
    for (const { runId } of jobs) runIds.add(runId);
    return runs;
  }

  #open(): Reading {
    const runIds = new Set<string>();
    const runs = new Promise((resolve) => {
      setImmediate(resolve);
    }).then(async () => {
      this.#next = undefined;
      const errors = new Map<string, unknown>();
      // A run that cannot be read fails only the calls that ask for it, and not all calls that share the statement.
      const chunks = await isolate([...runIds], this.#load, (runId, error) => {
        errors.set(runId, error);
        return [];
      });
      const loaded = chunks.flat();
      for (const run of loaded) this.#remember(run);
      return { runs: new Map(loaded.map((run) => [run.row.id, run])), errors };
    });
    return { runIds, runs };
  }

  #remember(run: PolledRun): void {
    // A run with a loop is not cached: its iteration changes, and a worker would get the number of an earlier one.
    if (run.program.steps.some(({ action }) => action.kind === "loop")) return;
    this.#remembered.set(run.row.id, { ...run, readAtMs: performance.now() });
    for (const oldest of this.#remembered.keys()) {
      if (this.#remembered.size <= REMEMBERED_MAX) break;
      this.#remembered.delete(oldest);
    }
  }
}

function stepContextOf({ row, program }: PolledRun, packed: number): StepContext {
  const { step } = unpackStep(packed);
  return {
    ...runContextOf(row, program),
    step: program.steps[step]?.name ?? "",
    iteration: iterationOf(program, row.loops ?? {}, step),
  };
}

/** What a polling worker learns of the run of its job. */
export function runContextOf(
  row: Omit<RunContextRow, "program_id" | "loops">,
  { origin }: Program,
): Omit<StepContext, "step" | "iteration"> {
  return {
    runId: row.id,
    workflow: row.workflow,
    workflowVersion: row.workflow_version ?? undefined,
    correlationId: row.correlation_id ?? undefined,
    origin,
  };
}

/** The current iteration of the innermost loop around a step. */
function iterationOf(
  { steps }: Program,
  loops: NonNullable<RunContextRow["loops"]>,
  step: number,
): number | undefined {
  for (let block = steps[step]?.block; block !== undefined; block = steps[block]?.block) {
    if (steps[block]?.action.kind === "loop") return loops[block]?.iteration;
  }
  return undefined;
}
