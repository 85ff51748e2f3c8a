import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { ChartGantt, type LucideIcon, Table2, Workflow } from "lucide-react";
import { lazy, Suspense, useMemo } from "react";

import { activityText, FUNCTION_STEP } from "../../../../sdk/src/portable/run-text.ts";
import { isGone } from "../../api/client.ts";
import { run as runQuery, type RunDetails } from "../../api/runs.ts";
import type { Run, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { CopyAs } from "../../parts/copy-as.tsx";
import { Copy } from "../../parts/copy.tsx";
import { numberText } from "../../parts/count-text.ts";
import { StackTrace } from "../../parts/stack-trace.tsx";
import { Note } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { ExactTime, Time, Took } from "../../parts/time.tsx";
import { failureText } from "../../run/failure-text.ts";
import { RUN_VIEWS, type RunView } from "../../run/run-address.ts";
import { stepTree } from "../../run/step-tree.ts";
import { Streams } from "../jobs/streams.tsx";
import { UnknownId } from "../jobs/unknown-id.tsx";
import { RunHolds } from "../queues/holds.tsx";
import { nameOf } from "../workflows/run-list.tsx";
import { ParentNote } from "./parent-note.tsx";
import { RunActions } from "./run-actions.tsx";
import { Decisions } from "./run-decisions.tsx";
import { History } from "./run-history.tsx";
import { RunPanel } from "./run-panel.tsx";
import { Timeline } from "./run-timeline.tsx";
import { Unresolved } from "./run-unresolved.tsx";
import { StepFilter, useShownSteps } from "./step-filter.tsx";
import { StepPages } from "./step-pages.tsx";
import { StepTable } from "./step-table.tsx";
import facts from "../jobs/job.module.css";
import styles from "./run.module.css";

const StepGraph = lazy(async () => ({ default: (await import("./step-graph.tsx")).StepGraph }));

/** One run: three views of its steps, and everything about the selected one. */
export function RunScreen() {
  const { id } = useParams({ from: "/runs/$id" });
  const { skip = "" } = useSearch({ from: "/runs/$id" });
  const offset = /^\d{1,9}$/.test(skip) ? Number(skip) : undefined;
  const { data, error } = useQuery(runQuery(id, offset));
  if (isGone(error)) return <UnknownId id={id} what="run" />;
  if (data === undefined) return <Unread title="Run" error={error} />;
  const { run } = data;
  return (
    <Page
      title={nameOf(run)}
      above={<Link to="/runs">Runs</Link>}
      beside={<StateMark state={activityText(run)} />}
      actions={<RunActions details={data} />}
    >
      <Facts run={run} />
      <Trouble run={run} />
      {run.warnings.map((text) => (
        <Note key={text} look="warning" title={visibleText(text)} />
      ))}
      {run.parentId !== null && <ParentNote runId={run.id} />}
      <Decisions run={run} />
      <RunHolds run={run} />
      <StepPages run={run} offset={offset} />
      <Unresolved run={run} />
      <Streams key={run.id} owner={`runs/${run.id}`} finishedAt={run.finishedAt} />
      <Views details={data} />
    </Page>
  );
}

function Facts({ run }: { readonly run: Run }) {
  const { workflow, workflowVersion: version, parentId, correlationId, uniqueKey } = run;
  const unreadCount = run.unreadCount ?? 0;
  // An older server sends neither.
  const [pinnedVersion, codeVersions] = [run.pinnedVersion ?? null, run.codeVersions ?? []];
  const isOnlyPin = codeVersions.every((one) => one === pinnedVersion);
  return (
    <p className={facts.id}>
      <code>{run.id}</code>
      <Copy text={run.id} what="id" />
      {version !== null && (
        <Link to="/workflows/$name" params={{ name: workflow }} search={{ version: `${version}` }}>
          version {version}
        </Link>
      )}
      {pinnedVersion !== null && (
        <Link to="/runs" search={{ workflow, pinnedVersion }}>
          pinned to code {visibleText(pinnedVersion)}
        </Link>
      )}
      {!isOnlyPin && <span>ran on code {visibleText(codeVersions.join(", "))}</span>}
      {uniqueKey && <span>key {visibleText(uniqueKey)}</span>}
      {unreadCount > 0 && (
        <span>
          {numberText(unreadCount)} unread {unreadCount === 1 ? "message" : "messages"}
        </span>
      )}
      {run.generation > 1 && <span>restarted {run.generation - 1} ×</span>}
      <span>
        started <ExactTime at={run.startedAt} />
      </span>
      {run.startsAt !== null && (
        <span>
          delayed until <ExactTime at={run.startsAt} />
        </span>
      )}
      <span>
        {run.finishedAt === null ? "runs for" : "took"}{" "}
        <Took from={run.startedAt} to={run.finishedAt} />
      </span>
      {parentId !== null && (
        <Link to="/runs/$id" params={{ id: parentId }}>
          the run that started it
        </Link>
      )}
      {correlationId !== null && (
        <Link to="/runs" search={{ correlationId }}>
          {visibleText(correlationId)}
        </Link>
      )}
      {run.tags.map((tag) => (
        <Link key={tag} to="/runs" search={{ tag }}>
          {visibleText(tag)}
        </Link>
      ))}
      <CopyAs path={`runs/${run.id}`} command={["runs", "status", run.id]} />
    </p>
  );
}

/** Why it failed or does not go on, before anything else. */
function Trouble({ run }: { readonly run: Run }) {
  const { error, pause, steps } = run;
  if (pause !== null) {
    const [title = "", ...lines] = visibleText(pause.reason ?? "Paused").split("\n");
    return (
      <Note look="warning" title={title}>
        {lines.length > 0 && <StackTrace stack={lines.join("\n")} />}
        <p>
          Paused by {visibleText(pause.by)} <Time at={pause.at} />. Running steps continue; no other
          step starts.
        </p>
      </Note>
    );
  }
  if (run.isWaiting) {
    return (
      <Note look="plain" title="Waits for its turn">
        <p>
          As many runs with the key {visibleText(run.limitKey ?? "")} run as may run at the same
          time.
        </p>
      </Note>
    );
  }
  if (error === null) return null;
  const failures = steps.filter(({ state, kind }) => state === "failed" && kind !== "group");
  // A function can have handled earlier failures.
  const failed =
    failures[0]?.name === FUNCTION_STEP || steps.length < run.stepCount
      ? (failures.find(({ name }) => error.message.startsWith(`Step ${name} failed`)) ??
        failures[0])
      : failures[0];
  return (
    <Note look={run.state === "failed" ? "bad" : "plain"} title={failureText(error.message)}>
      {failed !== undefined && (
        <p>
          <Link to="/runs/$id" params={{ id: run.id }} search={{ step: failed.name }}>
            Show {visibleText(failed.name)}
          </Link>
        </p>
      )}
    </Note>
  );
}

const VIEW_LOOKS: Readonly<
  Record<(typeof RUN_VIEWS)[number], { readonly name: string; readonly icon: LucideIcon }>
> = {
  time: { name: "Timeline", icon: ChartGantt },
  graph: { name: "Graph", icon: Workflow },
  table: { name: "Table", icon: Table2 },
};

function Views({ details }: { readonly details: RunDetails }) {
  const { run } = details;
  const search = useSearch({ from: "/runs/$id" });
  const navigate = useNavigate({ from: "/runs/$id" });
  const { view = "time", step: selected } = search;
  const tree = useMemo(() => stepTree(run.steps), [run.steps]);
  const shown = useShownSteps(tree.steps, search);
  // Each selection is a step of the browser's history; each letter of a search is not.
  const change = (next: RunView, replace = false) =>
    void navigate({ search: next, replace, resetScroll: false });
  // A second click on the selected step gives the run itself back.
  const select = ({ name }: RunStep) => {
    const { step: _, ...others } = search;
    change(name === selected ? others : { ...others, step: name });
  };
  const props = { steps: shown, selected, onSelect: select };
  return (
    <div className={styles.views}>
      <div className={styles.view}>
        <div className={styles.bar}>
          <div className={styles.tabs} role="group" aria-label="View">
            {RUN_VIEWS.map((name) => {
              const { name: words, icon: Icon } = VIEW_LOOKS[name];
              return (
                <button
                  key={name}
                  type="button"
                  aria-pressed={view === name}
                  onClick={() => change({ ...search, view: name })}
                >
                  <Icon size={16} aria-hidden="true" />
                  {words}
                </button>
              );
            })}
          </div>
          <StepFilter steps={run.steps} view={search} onChange={(next) => change(next, true)} />
        </div>
        {view === "time" && <Timeline run={run} tree={tree} {...props} />}
        {view === "table" && <StepTable tree={tree} {...props} />}
        {view === "graph" && (
          <Suspense>
            <StepGraph tree={tree} {...props} />
          </Suspense>
        )}
      </div>
      <RunPanel
        details={details}
        step={selected === undefined ? undefined : tree.byName.get(selected)}
        onClose={() => {
          const { step: _, ...others } = search;
          change(others);
        }}
      />
      <History run={run} />
    </div>
  );
}
