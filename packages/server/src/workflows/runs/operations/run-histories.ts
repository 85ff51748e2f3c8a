/** Operations that show the past of a run. All throw AppError run_not_found. */
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../../base/limits.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import type { Page } from "../../../base/page.ts";
import { checkLimit, type PageOptions } from "../../../base/pages.ts";
import { omitted } from "../../../base/payloads.ts";
import { read } from "../../../db/read.ts";
import type { RunHistoryView, StepExecutionView } from "../domain/run-history.ts";
import { runCommandList } from "../store/run-command.ts";
import { REQUEST_PAYLOADS, type WorkflowContext } from "../../context.ts";
import { openRun, readRun, runGet } from "./run-reads.ts";

const ENTRIES_MAX = 200;

const READS = { ...IN_NAMESPACE, permission: "runs:read", object: itself } as const;

export const RUN_HISTORIES = {
  /** Who paused, repaired and approved it, and which steps failed. */
  runHistoryGet: operation({
    ...READS,
    payloads: { items: { ...REQUEST_PAYLOADS, input: omitted, comment: omitted } },
    run: (context: WorkflowContext, runId: string): Promise<RunHistoryView> =>
      readRun(context, runId, async (run) => {
        const { reads } = context;
        const { program, decider } = run;
        const [commands, incidents] = await read(reads, () =>
          Promise.all([
            runCommandList(reads, runId, ENTRIES_MAX + 1),
            decider.incidents(reads, run, ENTRIES_MAX + 1),
          ]),
        );
        const commanded = commands.toReversed().map(({ at, kind, by, step, reason, input }) => ({
          ...{ at, kind, by: by ?? undefined },
          // These two commands store the name of the unresolved step in the column `reason`.
          ...(kind === "undone" || kind === "dismissed"
            ? { step: reason ?? undefined }
            : decider.commandedStep(program, step, reason ?? undefined)),
          // An input that was too large to keep is stored as an empty text. The entry then counts as edited, but shows no input.
          isEdited: input !== null,
          input: input || undefined,
        }));
        const all = [...commanded, ...incidents].toSorted(
          (a, b) => a.at.getTime() - b.at.getTime(),
        );
        return { items: all.slice(-ENTRIES_MAX), isPartial: all.length > ENTRIES_MAX };
      }),
  }),

  /** Every iteration, branch and repetition of a step, oldest first. @throws AppError step_not_found */
  stepExecutionList: operation({
    ...READS,
    payloads: "none",
    run: async (
      context: WorkflowContext,
      runId: string,
      name: string,
      { limit = LIST_LIMIT_DEFAULT, cursor }: PageOptions,
    ): Promise<Page<StepExecutionView>> => {
      checkLimit(limit, LIST_LIMIT_MAX);
      const run = await openRun(context, runId);
      const readSteps = async () => (await runGet(context, runId)).steps;
      return run.decider.executions(context.reads, run, { name, limit, cursor, readSteps });
    },
  }),
};
