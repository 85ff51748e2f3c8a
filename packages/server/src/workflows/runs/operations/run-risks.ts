/**
 * The sources of risks about runs: entries in the list of work that needs a person (ADR 27), each with the commands that resolve it. They
 * cover unresolved steps, missing code versions, paused, failed and deadlocked runs, unread messages, repairs that went ahead with a
 * warning, and waiting approvals.
 */
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";
import { incidentSource } from "../../../engine/risks/dispatch/incident-source.ts";
import type { RiskSource } from "../../../engine/risks/dispatch/risk-reader.ts";
import { rowSource } from "../../../engine/risks/dispatch/row-source.ts";
import { SUBJECTS_MAX, type Found } from "../../../engine/risks/domain/risk-list.ts";
import { codeVersionsMissing } from "../../../engine/workers/store/code-version.ts";
import { namespaceNames } from "../../../engine/jobs/store/namespace.ts";
import type { UnresolvedStep } from "../domain/unresolved.ts";
import { runsDeadlocked, runsFailed, runsPausedByServer } from "../store/run-risk.ts";
import { unresolvedRead, unresolvedRuns } from "../store/run-unresolved.ts";
import { waitingApprovals } from "../../approvals/operations/approvals.ts";
import type { WorkflowContext } from "../../context.ts";
import { stalledRuns } from "./stalled-runs.ts";

export function runRisks(runs: WorkflowContext["runs"]): readonly RiskSource[] {
  const incidents = incidentSource({
    messages_unread: (runId) => ({ runId }),
    repair_warned: (runId) => ({ runId }),
  });
  return [
    UNRESOLVED,
    MISSING_VERSIONS,
    PAUSED,
    FAILED,
    DEADLOCKED,
    stalledRuns(runs),
    { ...incidents, explains: ["run"] },
    approvals(runs),
  ];
}

/** The names of unresolved steps are only in a run's state, which can be large. So they are read for at most this many runs. */
const STATES_MAX = 50;

const REASONS: Readonly<Record<UnresolvedStep["reason"], string>> = {
  in_doubt: "It began and has no result, so it may have had its effect.",
  compensation_failed: "Its compensation has failed.",
  not_compensated: "It succeeded, and was not compensated.",
  not_run: "It did not run, because it is outside of ctx.cleanup and the run was stopped.",
};

const UNRESOLVED: RiskSource = {
  kinds: ["step_unresolved"],
  explains: ["run"],
  find: async (db, query) => {
    const rows = await unresolvedRuns(db, query);
    if (rows.length === 0) return [];
    const shown = [...Map.groupBy(rows, ({ namespace }) => namespace).values()]
      .flatMap((own) => own.slice(0, SUBJECTS_MAX))
      .slice(0, STATES_MAX);
    const states = await unresolvedRead(
      db,
      shown.map(({ runId }) => runId),
    );
    const stepsOf = new Map(states.map(({ id, state }) => [id, state.unresolved]));
    return rows.flatMap(({ count, ...row }): Found[] => {
      const run = { kind: "step_unresolved", ...row } as const;
      const steps = (stepsOf.get(row.runId) ?? [])
        .slice(0, SUBJECTS_MAX)
        .map(({ step, reason, message, canUndo }) => {
          const operands = [row.runId, step];
          const undo = {
            summary: "Run its compensation",
            name: "runs undo",
            operands,
            flags: { wait: true },
          };
          const dismiss = {
            summary:
              "If you have settled it yourself, dismiss it. Add --answer reversed if you have undone it, happened if it stands, or never_happened",
            name: "runs dismiss",
            operands,
          };
          return {
            ...{ ...run, step, name: `${step} of run ${row.runId}` },
            message: REASONS[reason],
            detail: message,
            repairs: canUndo ? [undo, dismiss] : [dismiss],
          };
        });
      // The steps that are not named above become one entry with their count, so that the total stays right.
      const rest = { ...run, name: `run ${row.runId}`, count: count - steps.length };
      return rest.count > 0 ? [...steps, rest] : steps;
    });
  },
};

const MISSING_VERSIONS: RiskSource = {
  kinds: ["code_version_missing"],
  explains: ["run"],
  find: async (db, query) =>
    (await codeVersionsMissing(db, query)).map(({ others, ...row }) => {
      const { namespace, workflow, codeVersion: from, count } = row;
      const runId = query.workId;
      return {
        kind: "code_version_missing",
        ...{ ...row, runId, name: `${workflow} ${from}` },
        message:
          `${count === 1 ? "1 run" : `${count} runs`} of the workflow ${workflow} in the namespace ${namespace} ` +
          `${count === 1 ? "is" : "are"} pinned to the code version ${JSON.stringify(from)}, which no connected worker has.`,
        repairs: others.map((to) => ({
          summary: `Move to ${JSON.stringify(to)}, which refuses a run that it does not fit`,
          name: "runs move",
          ...(runId === undefined
            ? { flags: { workflow, from, to } }
            : { operands: [runId], flags: { to } }),
        })),
      };
    }),
};

const PAUSED: RiskSource = {
  kinds: ["runs_paused", "runs_of_older_form"],
  explains: ["run"],
  find: async (db, query) =>
    (await runsPausedByServer(db, query)).map(({ isOlderForm, ...row }): Found => {
      const run = { ...row, name: row.runId };
      if (!isOlderForm) return { kind: "runs_paused", ...run };
      const cancel = {
        summary: "End it without its compensations, and list the steps that they would undo",
        name: "runs cancel",
        operands: [row.runId],
        flags: { force: true },
      };
      return { kind: "runs_of_older_form", ...run, repairs: [cancel] };
    }),
};

const FAILED = rowSource("runs_failed", runsFailed, (row) => ({
  ...row,
  name: `${row.workflow} ${row.runId}`,
  dismissedAs: row.runId,
  // No command is suggested. Whether a retry repeats an effect depends on the run's steps and its parent, which the run's page and
  // `explain` show.
}));

const DEADLOCKED: RiskSource = {
  kinds: ["runs_deadlocked"],
  explains: ["run"],
  find: async (db, query) =>
    (await runsDeadlocked(db, query)).map((row) => ({
      kind: "runs_deadlocked",
      ...row,
      name: row.runId,
      repairs: [
        {
          summary: "Give up this run, so that the others go on",
          name: "runs cancel",
          operands: [row.runId],
        },
      ],
    })),
};

function approvals(runs: WorkflowContext["runs"]): RiskSource {
  return {
    kinds: ["approval_awaited"],
    find: async (reads, { namespaceId }) => {
      if (namespaceId === undefined) return [];
      // The caller only affects `mayDecide`, which this list does not show. So the administrator reveals nothing more than any other
      // caller.
      const context = { reads, runs, namespaceId, caller: LOCAL_ADMINISTRATOR };
      const { items, count } = await waitingApprovals(context, undefined, SUBJECTS_MAX);
      if (items.length === 0) return [];
      const [namespace = null] = (await namespaceNames(reads, [namespaceId])).values();
      const shared = { kind: "approval_awaited", namespace } as const;
      // No command is suggested: an approver must see the request first, and this list does not show it.
      const named = items.map(({ runId, step, workflow, since }) => ({
        ...{ ...shared, runId, step, workflow, since },
        name: `${step} of ${workflow}`,
      }));
      return count > SUBJECTS_MAX
        ? [...named, { ...shared, name: "others", count: count - items.length }]
        : named;
    },
  };
}
