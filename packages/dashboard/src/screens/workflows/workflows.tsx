import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { workflowPages } from "../../api/runs.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { descriptionOf } from "../../run/definition.ts";
import { FirstWorkflow } from "./first-workflow.tsx";

/** All workflows by name, each with its latest version. */
export function Workflows() {
  const { data, error, hasNextPage, fetchNextPage, isFetchingNextPage } =
    useInfiniteQuery(workflowPages);
  if (data === undefined) return <Unread title="Workflows" error={error} />;
  const workflows = data.pages.flatMap(({ items }) => items);
  return (
    <Page title="Workflows">
      {workflows.length === 0 ? (
        <FirstWorkflow title="No workflows yet" />
      ) : (
        <div className={table.frame}>
          <table className={table.table}>
            <thead>
              <tr>
                <th>Workflow</th>
                <th>Version</th>
                <th>Changed</th>
              </tr>
            </thead>
            <tbody>
              {workflows.map(({ name, version, createdAt, definition }) => (
                <tr key={name} className={table.row}>
                  <td className={table.wide}>
                    <Link
                      to="/workflows/$name"
                      params={{ name }}
                      className={table.rowLink}
                      data-row
                    >
                      {visibleText(name)}
                    </Link>
                    <div className={table.soft}>{visibleText(descriptionOf(definition))}</div>
                  </td>
                  <td className={table.soft} data-label="version">
                    {version}
                  </td>
                  <td className={`${table.soft} ${table.noWrap}`}>
                    <Time at={createdAt} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {hasNextPage && (
        <div className={table.more}>
          <Button onClick={() => void fetchNextPage()} disabled={isFetchingNextPage}>
            Show more
          </Button>
        </div>
      )}
    </Page>
  );
}
