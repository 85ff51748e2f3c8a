import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { CalendarClock, Pencil, Play } from "lucide-react";
import { lazy, Suspense, useMemo, useState } from "react";

import { parse, Refusal } from "../../api/client.ts";
import { rawMembers } from "../../api/raw-members.ts";
import { runPages, workflow as workflowQuery, workflowVersions } from "../../api/runs.ts";
import type { WorkflowDetails } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { yamlText } from "../../json/yaml-text.ts";
import { buttonClass, Guarded } from "../../parts/button.tsx";
import { DeleteButton } from "../../parts/form-dialog.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page, Section, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Select } from "../../parts/select.tsx";
import { ExactTime } from "../../parts/time.tsx";
import { NO_FAULTS } from "../../parts/yaml-dialog.tsx";
import { descriptionOf, isOfConductor } from "../../run/definition.ts";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { WorkflowFigures } from "../health/health-facts.tsx";
import { Graph } from "./plain-graph.tsx";
import { RunGrid } from "./run-grid.tsx";
import { RunList } from "./run-list.tsx";
import styles from "./workflow.module.css";

const TextDiff = lazy(async () => ({
  default: (await import("../../parts/text-diff.tsx")).TextDiff,
}));

/** Of these, the grid shows how each step went. */
const LATEST_RUNS = 20;
const LISTED_RUNS = 5;
/** Larger workflows are no grid that one can read, and each run of them takes long to read. */
const GRID_STEPS_MAX = 60;

/** One workflow: its graph, its latest runs, and its definition with its earlier versions. */
export function WorkflowScreen() {
  const { name } = useParams({ from: "/workflows/$name" });
  const { version } = useSearch({ from: "/workflows/$name" });
  const navigate = useNavigate();
  const latest = useQuery(workflowQuery(name));
  const chosen = useQuery({
    // The key of NaN would be that of the latest version, which would then be read with this query.
    ...workflowQuery(name, Number(version ?? 0)),
    enabled: version !== undefined,
  });
  const { data, error } = version === undefined ? latest : chosen;
  const { data: listed = [] } = useQuery(workflowVersions(name));
  if (error instanceof Refusal && error.status === 404 && version && listed.length > 0) {
    return (
      <Page title={visibleText(name)} above={<Link to="/workflows">Workflows</Link>}>
        <Empty title={`Version ${visibleText(version)} was deleted, or has never existed`}>
          <Link to="/workflows/$name" params={{ name }}>
            Show the latest version
          </Link>
        </Empty>
      </Page>
    );
  }
  if (error instanceof Refusal && error.status === 404) {
    return (
      <Page title="No such workflow" above={<Link to="/workflows">Workflows</Link>}>
        <Empty title={`No workflow is called ${visibleText(name)}, or it has no such version`} />
      </Page>
    );
  }
  if (data === undefined) return <Unread title={name} error={error} />;
  const { workflow, definition } = data;
  const latestVersion = latest.data?.workflow.version ?? workflow.version;
  const versions = [...new Set([latestVersion, workflow.version, ...listed])].sort((a, b) => b - a);
  return (
    <Page
      title={visibleText(name)}
      above={<Link to="/workflows">Workflows</Link>}
      beside={
        <>
          <Versions workflow={workflow} versions={versions} latest={latestVersion} />
          <OverrideMark kind="workflow" name={name} />
        </>
      }
      actions={
        <>
          {!isOfConductor(workflow.definition) && (
            <Guarded needs="workflows:change">
              <Link
                to="/workflow-editor"
                search={version === undefined ? { name } : { name, version }}
                className={buttonClass()}
              >
                <Pencil size={16} aria-hidden="true" />
                Edit
              </Link>
            </Guarded>
          )}
          <Guarded needs="schedules:change">
            <Link
              to="/schedule-editor"
              search={{ task: `workflow:${name}` }}
              className={buttonClass()}
            >
              <CalendarClock size={16} aria-hidden="true" />
              Schedule
            </Link>
          </Guarded>
          <DeleteButton
            name={`version ${workflow.version}`}
            needs="workflows:change"
            consequence="Its active runs continue. Other versions stay."
            onDelete={async (send) => {
              await send("DELETE", `workflows/${encodeURIComponent(name)}`, {
                query: { version: workflow.version },
              });
              await navigate({ to: "/workflows" });
            }}
          />
          <Guarded needs="runs:start">
            <Link
              to="/workflows/$name/start"
              params={{ name }}
              search={version === undefined ? {} : { version }}
              className={buttonClass("main")}
            >
              <Play size={16} aria-hidden="true" />
              Start a run
            </Link>
          </Guarded>
        </>
      }
    >
      <p className={styles.description}>{visibleText(descriptionOf(workflow.definition))}</p>
      <Graph steps={workflow.steps} isPlan />
      <WorkflowFigures workflow={name} />
      <LatestRuns workflow={workflow} />
      <Definition
        key={`${workflow.version} ${name}`}
        workflow={workflow}
        versions={versions}
        text={definition}
      />
    </Page>
  );
}

function Versions({
  workflow: { name, version },
  versions,
  latest,
}: {
  readonly workflow: WorkflowDetails;
  readonly versions: readonly number[];
  readonly latest: number;
}) {
  const navigate = useNavigate({ from: "/workflows/$name" });
  if (versions.length === 1) return <span className={table.soft}>version {version}</span>;
  return (
    <Select
      className={styles.versions}
      aria-label={`Version of ${visibleText(name)}`}
      value={version}
      options={versions.map((n) => [n, `version ${n}${n === latest ? ", the latest" : ""}`])}
      onChange={(value) =>
        void navigate({ search: Number(value) === latest ? {} : { version: value } })
      }
    />
  );
}

function LatestRuns({ workflow: { name, steps } }: { readonly workflow: WorkflowDetails }) {
  const { data } = useInfiniteQuery(runPages({ workflow: name }, LATEST_RUNS));
  const runs = data?.pages[0]?.items ?? [];
  if (runs.length === 0) return null;
  return (
    <Section
      title="Latest runs"
      beside={
        <Link to="/runs" search={{ workflow: name }}>
          All runs
        </Link>
      }
    >
      {runs.length > 1 && steps.length <= GRID_STEPS_MAX && <RunGrid runs={runs} steps={steps} />}
      <RunList runs={runs.slice(0, LISTED_RUNS)} />
    </Section>
  );
}

/** YAML of what its author has sent. @param text JSON text */
function asWritten(text: string): string {
  const origin = isOfConductor(parse(text)) ? rawMembers(text).get("origin") : undefined;
  return yamlText(origin ?? text);
}

function Definition({
  workflow: { name, version, createdAt, definition },
  versions,
  text,
}: {
  readonly workflow: WorkflowDetails;
  readonly versions: readonly number[];
  readonly text: string;
}) {
  const yaml = useMemo(() => asWritten(text), [text]);
  const [compared, setCompared] = useState("");
  const { data: other, error } = useQuery({
    ...workflowQuery(name, Number(compared)),
    enabled: compared !== "",
  });
  const isOlder = Number(compared) < version;
  const others = versions.filter((one) => one !== version);
  return (
    <Section
      title={
        isOfConductor(definition) ? "Definition, managed through Conductor's API" : "Definition"
      }
      beside={
        <span className={table.soft}>
          since <ExactTime at={createdAt} />{" "}
          {others.length > 0 && (
            <Select
              className={styles.versions}
              aria-label="Compare with"
              value={compared}
              options={[
                ["", compared === "" ? "Compare with …" : "Show it whole"],
                ...others.map((one) => [one, `Compare with version ${one}`] as const),
              ]}
              onChange={setCompared}
            />
          )}
        </span>
      }
    >
      {error !== null && <Fault error={error} title={`Version ${compared} could not be read`} />}
      {other !== undefined ? (
        <Suspense>
          <p className={styles.description}>
            From version {isOlder ? compared : version} to version {isOlder ? version : compared}
          </p>
          <TextDiff
            texts={
              isOlder ? [asWritten(other.definition), yaml] : [yaml, asWritten(other.definition)]
            }
            same="Both versions are the same."
          />
        </Suspense>
      ) : (
        <JsonEditor label="Definition" value={yaml} yamlFaults={NO_FAULTS} />
      )}
    </Section>
  );
}
