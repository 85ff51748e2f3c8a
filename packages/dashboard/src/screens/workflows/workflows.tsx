import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { Plus } from "lucide-react";

import { useLacks } from "../../api/identity.ts";
import { runCounts } from "../../api/run-triage.ts";
import { workflowPages } from "../../api/runs.ts";
import type { RunCounts } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { buttonClass, Guarded } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { ShowMore, Table } from "../../parts/list-table.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { descriptionOf } from "../../run/definition.ts";
import { shownCounts } from "../../run/run-counts.ts";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { FirstWorkflow } from "./first-workflow.tsx";
import styles from "./workflow.module.css";

/** All workflows by name, each with its latest version. */
export function Workflows() {
  const query = useInfiniteQuery(workflowPages);
  const { data, error } = query;
  const { data: recent } = useQuery({
    ...runCounts({ createdAfter: "24h" }),
    enabled: !useLacks("runs:read"),
  });
  if (data === undefined) return <Unread title="Workflows" error={error} />;
  const workflows = data.pages.flatMap(({ items }) => items);
  return (
    <Page
      title="Workflows"
      actions={
        <Guarded needs="workflows:change">
          <Link aria-keyshortcuts="n" to="/workflow-editor" className={buttonClass("main")}>
            <Plus size={16} aria-hidden="true" />
            New workflow
          </Link>
        </Guarded>
      }
    >
      {workflows.length === 0 ? (
        <FirstWorkflow title="No workflows yet" />
      ) : (
        <Table heads={["Workflow", "Runs of the last 24 hours", "Version", "Changed"]}>
          {workflows.map(({ name, version, createdAt, definition }) => (
            <tr key={name} className={table.row}>
              <td className={table.wide}>
                <Link to="/workflows/$name" params={{ name }} className={table.rowLink} data-row>
                  {visibleText(name)}
                </Link>
                <div className={table.soft}>{visibleText(descriptionOf(definition))}</div>
                <OverrideMark kind="workflow" name={name} />
              </td>
              <td>
                <Health recent={recent} name={name} />
              </td>
              <td className={table.soft} data-label="version">
                {version}
              </td>
              <td className={`${table.soft} ${table.noWrap}`}>
                <Time at={createdAt} />
              </td>
            </tr>
          ))}
        </Table>
      )}
      <ShowMore query={query} />
    </Page>
  );
}

interface HealthProps {
  readonly recent: RunCounts | undefined;
  readonly name: string;
}

function Health({ recent, name }: HealthProps) {
  const counts = recent?.workflows.find(({ workflow }) => workflow === name);
  // Only a complete count shows that a workflow has had no runs.
  if (counts === undefined)
    return <span className={table.soft}>{recent?.isPartial === false ? "none" : "–"}</span>;
  return (
    <span className={styles.health}>
      {shownCounts(counts)
        .filter(({ number }) => number > 0)
        .map(({ state, number }) => (
          <span key={state}>
            <StateMark state={state} /> {numberText(number)}
          </span>
        ))}
    </span>
  );
}
