/**
 * The engine's sources of risks, apart from those about dead, queued and stalled jobs, which have files of their own. Each source reads
 * the rows that show one kind of trouble, and turns them into subjects with suggested commands. risks/dispatch/risk-reader.ts calls them.
 */
import { PAUSES_MAX, SECRETS_MAX } from "../../../base/limits.ts";
import { DECLARED_KINDS, NEEDS, workflowOfTarget } from "../../deployments/domain/manifest.ts";
import { resumeCommand } from "../../pauses/domain/pause.ts";
import type { SuggestedCommand } from "../../risks/domain/risk-list.ts";
import { jobsPolledBeforeRestore } from "../../cluster/store/lineage.ts";
import { refusalRisks } from "../../cluster/store/refusal.ts";
import { lostValueList } from "../../risks/store/lost-value.ts";
import { stateRisks } from "../../deployments/store/state.ts";
import { sharedNames } from "../../workers/store/namesake.ts";
import { namespaceNames } from "../../jobs/store/namespace.ts";
import { pauseList } from "../../pauses/store/pause.ts";
import { incidentList, runsOfJobs } from "../../risks/store/risk.ts";
import { secretListUnrestricted } from "../../secrets/store/secret.ts";
import { quarantineCounts } from "../../background/store/quarantine.ts";
import { undeliveredRecent } from "../../background/store/undelivered.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { LoopReports } from "../../cluster/dispatch/loop-reports.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { incidentSource } from "../../risks/dispatch/incident-source.ts";
import { TRIPPED_BREAKERS } from "./breaker-risks.ts";
import { BLOCKED_KEYS, DEAD_JOBS } from "./job-risks.ts";
import { waitingLanes } from "./lane-risks.ts";
import type { RiskSource } from "../../risks/dispatch/risk-reader.ts";
import { rowSource } from "../../risks/dispatch/row-source.ts";
import { PILES } from "../../retention/dispatch/expire-work.ts";
import { progressRisks } from "./progress-risks.ts";

export function engineRisks(
  lanes: Lanes,
  workers: Workers,
  loopReports: LoopReports,
): readonly RiskSource[] {
  return [
    ...[...DEAD_JOBS, BLOCKED_KEYS, TRIPPED_BREAKERS],
    ...[waitingLanes(lanes, workers), OF_JOBS, MISMATCHED],
    ...progressRisks(workers),
    ...[
      POLLED,
      PAUSES,
      INCIDENTS,
      DECLARATIONS,
      REFUSED_WORKERS,
      NAMESAKES,
      OPEN_SECRETS,
      UNDELIVERED,
      PILES,
      QUARANTINED,
      LOST_VALUES,
      loops(loopReports),
    ],
  ];
}

const INCIDENTS = incidentSource({
  attempt_lost: (task) => ({ task }),
  handler_abandoned: (task) => ({ task }),
  order_list_key: (task) => ({ task }),
  order_split: (limit) => ({ limit }),
  order_undeclared: (limit) => ({
    limit,
    repairs: [
      {
        summary: "If its jobs need neither its order nor its count, delete the limit",
        name: "limits delete",
        operands: [limit],
      },
    ],
  }),
  worker_blocked: (worker) => ({ worker }),
  server_lost: (server) => ({ server }),
  undelivered_dropped: (loop) => ({ loop }),
  database_restored: () => ({}),
  publish_unroutable: () => ({}),
  subscription_gap: () => ({}),
});

const OF_JOBS: RiskSource = {
  explains: ["job"],
  ...incidentSource({ cancelled_in_doubt: (jobId) => ({ jobId }) }),
};

/** Jobs whose input was made by another version's template. The repair depends on whether the job belongs to a run. */
const MISMATCHED: RiskSource = {
  kinds: ["template_mismatch"],
  explains: ["job"],
  find: async (db, query) => {
    const rows = await incidentList(db, ["template_mismatch"], query);
    const runIds = await runsOfJobs(
      db,
      rows.map(({ name }) => name),
    );
    return rows.map((row) => {
      const [jobId, runId] = [row.name, runIds.get(row.name)];
      return { ...row, jobId, runId, repairs: [giveUp(jobId, runId)] };
    });
  },
};

/**
 * The repair that gives up a mismatched job. For a run it is a forced cancel: after an ordinary cancel, a function compensates in another
 * job with the same input, which would wait as well.
 */
function giveUp(jobId: string, runId: string | undefined): SuggestedCommand {
  if (runId === undefined)
    return {
      summary: "If you submit the work again, cancel this job",
      name: "cancel",
      operands: [jobId],
    };
  return {
    summary:
      "If you start the work again, end this run without its compensations; the steps that it has not undone become unresolved",
    name: "runs cancel",
    operands: [runId],
    flags: { force: true },
  };
}

const DECLARATIONS: RiskSource = {
  kinds: [
    "applications_overlap",
    "declaration_inactive",
    "declaration_refused",
    "schedule_undeclared",
    "subscription_undeclared",
    "task_undeclared",
  ],
  find: async (db, query) =>
    (await stateRisks(db, query)).flatMap(({ namespace, note }) => {
      const { risk: kind, subject: name, target, message, repair, sinceMs } = note;
      // A note is a difference between the running code and what is stored. It has no `risk` if an operator has intended the difference.
      if (kind === undefined) return [];
      const workflow = workflowOfTarget(target);
      return {
        ...{ kind, namespace, name, message },
        ...(workflow === undefined ? { task: target } : { workflow }),
        ...(kind === "schedule_undeclared" && { schedule: name }),
        ...(kind === "subscription_undeclared" && { id: repair?.operands?.[0] }),
        since: sinceMs === undefined ? undefined : new Date(sinceMs),
        needs: NEEDS[note.kind].read,
        repairs: repair ? [repair] : [],
      };
    }),
};

const REFUSED_WORKERS = rowSource("declaration_refused", refusalRisks, (row) => ({
  ...row,
  needs: NEEDS[DECLARED_KINDS.find((kind) => row.name.startsWith(kind)) ?? "task"].read,
}));

const NAMESAKES = rowSource("task_name_shared", sharedNames, ({ sources, ...row }) => ({
  ...row,
  name: row.task,
  message: `Workers of the namespace ${row.namespace} define the task ${row.task} in different places: ${sources.slice(0, 5).join(", ")}. A job can run any of them.`,
}));

const OPEN_SECRETS: RiskSource = {
  kinds: ["secret_unrestricted"],
  find: async (db, { namespaceId }) =>
    (await secretListUnrestricted(db, namespaceId, SECRETS_MAX)).map((row) => ({
      kind: "secret_unrestricted",
      ...row,
      message: `Every task of the namespace ${row.namespace} can get the secret ${row.name}.`,
    })),
};

const UNDELIVERED = rowSource("undelivered", undeliveredRecent, ({ isResending, ...row }) => ({
  ...row,
  dismissedAs: row.id,
  ...(isResending
    ? { message: "It is being resent." }
    : {
        repairs: [{ summary: "Send it again", name: "undelivered resend", operands: [row.id] }],
        bulkRepair: {
          summary: "Send all items of the loop again",
          name: "undelivered resend",
          flags: { loop: row.loop },
        },
      }),
}));

const QUARANTINED: RiskSource = {
  kinds: ["item_set_aside", "item_given_up"],
  find: async (db, query) =>
    (await quarantineCounts(db, query)).map(({ isRetried, ...row }) => {
      const items = row.count === 1 ? "1 item" : `${row.count} items`;
      return {
        kind: isRetried ? "item_set_aside" : "item_given_up",
        ...row,
        name: row.loop,
        message: `The loop ${row.loop} ${isRetried ? `cannot process ${items}` : `gave up ${items} during the last day`}.`,
      };
    }),
};

/**
 * Jobs that a polling worker took before the database was restored. Baton cannot tell whether the worker is still at work or its report
 * was lost. A new attempt could run beside the first, so a person must decide.
 */
const POLLED = rowSource("polled_before_restore", jobsPolledBeforeRestore, (row) => ({
  ...row,
  name: row.jobId,
  message: `Job ${row.jobId} was polled before the database was restored. If the restore has lost its report, it waits for its timeout.`,
}));

const LOST_VALUES: RiskSource = {
  kinds: ["value_lost"],
  find: async (db, query) =>
    (await lostValueList(db, query)).map(
      ({ id, namespaceId, namespace, ownerIds, lostCount }, index) => ({
        kind: "value_lost",
        ...{ id, namespace, name: id },
        message:
          `The stored value ${id} (${index + 1} of ${lostCount}) in namespace ${namespace} is missing from the bucket. ` +
          `Jobs and runs that refer to it: ${ownerIds.join(", ") || "none"}. Its objects belong below ${namespaceId}/${id}/.`,
      }),
    ),
};

const PAUSES: RiskSource = {
  kinds: ["paused"],
  find: async (db, { namespaceId }) => {
    // `pauseList` needs a namespace. No pause is lost by this: the readers of all namespaces, such as `doctor`, ask for no notices.
    if (namespaceId === undefined) return [];
    const all = await pauseList(db, namespaceId, PAUSES_MAX);
    // Runs that Baton itself has paused are listed as `runs_paused` instead.
    const pauses = all.filter(({ kind, by }) => kind !== "run" || by !== "baton");
    if (pauses.length === 0) return [];
    const [namespace = null] = (await namespaceNames(db, [namespaceId])).values();
    return pauses.map(({ kind, name, at, until, reason }) => ({
      kind: "paused",
      ...{ namespace, name, pauseKind: kind, since: at },
      message: `The ${kind} is paused${until ? ` until ${until.toISOString()}` : ""}${reason ? `: ${reason}` : "."}`,
      repairs: [{ summary: "Resume it", ...resumeCommand({ kind, name }) }],
    }));
  },
};

function loops(reports: LoopReports): RiskSource {
  return {
    kinds: ["loop_stalled", "loop_failing"],
    find: async (db) =>
      (await reports.list(db))
        .filter(({ isStalled, error }) => isStalled || error !== undefined)
        .map(({ server, name, isStalled, lagMs, error }) => ({
          kind: isStalled ? "loop_stalled" : "loop_failing",
          ...{ namespace: null, name, server, loop: name },
          since: new Date(Date.now() - lagMs),
          message: `The loop ${name} on ${server} is ${isStalled ? `${Math.round(lagMs / 1_000)} s behind` : "failing"}.`,
          detail: error && `Its last pass failed: ${error}`,
        })),
  };
}
