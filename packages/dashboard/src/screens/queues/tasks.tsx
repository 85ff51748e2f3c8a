import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { useLacks } from "../../api/identity.ts";
import { tasks, workers } from "../../api/queries.ts";
import { Table } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { FirstTask } from "../jobs/first-task.tsx";

export function Tasks() {
  const { data, error } = useQuery(tasks);
  const { data: connected = [] } = useQuery({ ...workers, enabled: !useLacks("workers:read") });
  const workerCount = (task: string) =>
    connected.filter(({ state, tasks: run }) => state === "active" && run.includes(task)).length;
  return (
    <Page title="Tasks">
      {data === undefined && error !== null && (
        <Fault error={error} title="The tasks could not be read" />
      )}
      {data?.length === 0 && (
        <Empty title="No tasks yet">
          <FirstTask />
        </Empty>
      )}
      {data !== undefined && data.length > 0 && (
        <Table heads={["Task", "Description", { name: "Workers", className: table.number }]}>
          {data.map(({ name, description }) => (
            <tr key={name} className={table.row}>
              <td className={table.wide}>
                <Link to="/tasks/$name" params={{ name }} className={table.rowLink} data-row>
                  {name}
                </Link>
                <OverrideMark kind="task" name={name} />
              </td>
              <td className={table.soft}>{description}</td>
              <td className={table.number} data-label="workers">
                {workerCount(name)}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Page>
  );
}
