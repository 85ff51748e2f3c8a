/** The health of every task and workflow, the most troubled first. */
import { useQuery } from "@tanstack/react-query";
import { Link, linkOptions, useNavigate, useSearch } from "@tanstack/react-router";

import { workHealth, type WorkHealth } from "../../api/health.ts";
import { useLacks } from "../../api/identity.ts";
import { tasks, workers } from "../../api/queries.ts";
import type { WorkHealthList } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { counted } from "../../parts/count-text.ts";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page, Section, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { FUNCTION_PREFIX, isSystemTask } from "../../system-work.ts";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { PartialNote } from "../health/health-facts.tsx";
import { HealthTable, type HealthRow } from "../health/health-table.tsx";
import { LostCounts } from "../health/lost-counts.tsx";
import { PeriodChoice, usePeriod } from "../health/period-choice.tsx";
import { FirstTask } from "../jobs/first-task.tsx";
import {
  type Trouble,
  TroubleMarks,
  troubleRank,
  UncheckedStalls,
  useTrouble,
} from "./task-trouble.tsx";
import styles from "../health/health-table.module.css";

interface Row extends HealthRow {
  readonly trouble: Trouble;
}

export function Tasks() {
  const { period } = usePeriod();
  const { find = "" } = useSearch({ from: "/tasks" });
  const navigate = useNavigate({ from: "/tasks" });
  const { data: defined, error } = useQuery(tasks);
  const figures = useQuery({ ...workHealth("tasks", period), enabled: !useLacks("queues:read") });
  const runs = useQuery({ ...workHealth("workflows", period), enabled: !useLacks("runs:read") });
  const { data: connected } = useQuery({ ...workers, enabled: !useLacks("workers:read") });
  const troubleOf = useTrouble(figures.data);
  if (defined === undefined || figures.isLoading) return <Unread title="Tasks" error={error} />;

  const healthOf = new Map(figures.data?.items.map((one) => [one.name, one]));
  const descriptions = new Map(defined.map(({ name, description }) => [name, description]));
  const served = new Set(connected?.flatMap((one) => (one.state === "active" ? one.tasks : [])));
  const isFound = ({ name }: HealthRow) => name.toLowerCase().includes(find.toLowerCase());
  // The server has put those with the most failures first. Tasks without figures follow by name.
  const all = [...new Set([...healthOf.keys(), ...descriptions.keys()])].map((name) => ({
    ...taskRow(name, healthOf.get(name), period),
    trouble: troubleOf("task", name),
    remarks: (
      <>
        <OverrideMark kind="task" name={name} />
        {connected !== undefined && !served.has(name) && (
          <div className={styles.unserved}>No active worker</div>
        )}
        <div className={table.small}>{visibleText(descriptions.get(name) ?? "")}</div>
      </>
    ),
  }));
  const [own, system] = [false, true].map((isSystem) =>
    ranked(all.filter((row) => isSystemTask(row.name) === isSystem && isFound(row))),
  );
  const workflows = ranked(
    workflowRows(runs.data, healthOf, period)
      .filter(isFound)
      .map((row) => ({ ...row, trouble: troubleOf("workflow", row.name) })),
  );
  const hasFigures = figures.data !== undefined;
  return (
    <Page
      title="Tasks"
      actions={
        <PeriodChoice>
          <input
            type="search"
            className={styles.search}
            aria-label="Find a task or workflow"
            placeholder="Find by name"
            value={find}
            onChange={({ target }) =>
              void navigate({ search: (old) => ({ ...old, find: target.value }), replace: true })
            }
            data-search
          />
        </PeriodChoice>
      }
    >
      {figures.error && <Fault error={figures.error} title="Cannot read the figures of tasks" />}
      {runs.error && <Fault error={runs.error} title="Cannot read the figures of workflows" />}
      <UncheckedStalls list={figures.data} />
      <PartialNote of="tasks" list={figures.data} />
      <LostCounts at={figures.data?.countsLostAt} />
      {own?.length ? (
        <HealthTable of="Task" rows={own} hasFigures={hasFigures} />
      ) : find === "" ? (
        <Empty title="No tasks of your own yet">
          <FirstTask />
        </Empty>
      ) : (
        <p>None of your tasks has this text in its name.</p>
      )}
      {workflows.length > 0 && (
        <Section title="Workflows" beside={<Link to="/workflows">All workflows</Link>}>
          <PartialNote of="workflows" list={runs.data} />
          <HealthTable of="Workflow" rows={workflows} hasFigures />
        </Section>
      )}
      <SystemTasks rows={system ?? []} hasFigures={hasFigures} isAsked={find !== ""} />
    </Page>
  );
}

/** Marks the stalled and the paused rows, and puts them first. The others keep their order. */
function ranked(rows: readonly Row[]): readonly Row[] {
  return rows
    .toSorted((one, other) => troubleRank(other.trouble) - troubleRank(one.trouble))
    .map((row) => ({
      ...row,
      remarks: (
        <>
          <TroubleMarks trouble={row.trouble} />
          {row.remarks}
        </>
      ),
    }));
}

function taskRow(name: string, health: WorkHealth | undefined, period: string): HealthRow {
  return {
    ...{ name, health },
    link: linkOptions({ to: "/tasks/$name", params: { name }, search: { period } }),
    failedLink: linkOptions({
      to: "/jobs",
      search: { task: name, state: ["dead"], finishedAfter: period },
    }),
    retryingLink: linkOptions({ to: "/jobs", search: { task: name, isRetrying: true } }),
  };
}

/** A run of a durable function waits for a worker as a job of the function's task, so that task's wait is the workflow's. */
function workflowRows(
  list: WorkHealthList | undefined,
  ofTasks: ReadonlyMap<string, WorkHealth>,
  period: string,
): readonly HealthRow[] {
  // The runs of a graph's items have no workflow name. Their failures count in the runs that they belong to.
  const named = list?.items.filter(({ name }) => name !== "") ?? [];
  return named.map((health) => {
    const { name } = health;
    return {
      name,
      health: { ...health, waitMs: ofTasks.get(FUNCTION_PREFIX + name)?.waitMs ?? null },
      link: linkOptions({ to: "/workflows/$name", params: { name }, search: { period } }),
      failedLink: linkOptions({
        to: "/runs",
        search: { workflow: name, state: "failed", finishedAfter: period },
      }),
    };
  });
}

interface SystemTasksProps {
  readonly rows: readonly Row[];
  readonly hasFigures: boolean;
  /** The user is searching, and wants to see every match. */
  readonly isAsked: boolean;
}

/** Folded, unless one of them is stalled or paused, or a built-in task has failures. Those of a durable function are shown with its workflow. */
function SystemTasks({ rows, hasFigures, isAsked }: SystemTasksProps) {
  if (rows.length === 0) return null;
  const isTroubled = rows.some(
    ({ name, health, trouble }) =>
      troubleRank(trouble) > 0 ||
      (!name.startsWith(FUNCTION_PREFIX) && health && health.failed + health.retrying > 0),
  );
  return (
    <details className={styles.folded} open={isAsked || isTroubled}>
      <summary>{counted(rows.length, "built-in or internal task")}</summary>
      <p>
        Built-in tasks come with Baton. A task named <code>function:NAME</code> runs the code of the
        durable function NAME.
      </p>
      <HealthTable of="Task" rows={rows} hasFigures={hasFigures} />
    </details>
  );
}
