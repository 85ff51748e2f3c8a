import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { Plus } from "lucide-react";
import { OFTEN, schedules } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { buttonClass, Guarded } from "../../parts/button.tsx";
import { Table } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Unread, Page } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { OverrideMark } from "../deployments/override-mark.tsx";
import styles from "./schedules.module.css";

const EXAMPLE = "baton schedules put morning echo '\"Good morning\"' --cron '0 9 * * 1-5'";

export function Schedules() {
  const { data, error } = useQuery({ ...schedules, ...OFTEN });
  if (data === undefined) {
    return <Unread title="Schedules" error={error} />;
  }
  return (
    <Page
      title="Schedules"
      actions={
        <Guarded needs="schedules:change">
          <Link aria-keyshortcuts="n" to="/schedule-editor" className={buttonClass("main")}>
            <Plus size={16} aria-hidden="true" />
            New schedule
          </Link>
        </Guarded>
      }
    >
      {data.length === 0 ? (
        <Empty title="No schedules yet">
          <p>
            A schedule starts a job or a workflow on time. This one does so on weekdays at 9:00:
          </p>
          <code className={styles.example}>{EXAMPLE}</code>
        </Empty>
      ) : (
        <Table heads={["Schedule", "Task", "Last", "Next"]}>
          {data.map((schedule) => (
            <tr key={schedule.id} className={table.row}>
              <td className={table.wide}>
                <Link
                  to="/schedules/$name"
                  params={{ name: schedule.name }}
                  className={table.rowLink}
                  data-row
                >
                  {schedule.name}
                </Link>
                <div className={table.small}>{visibleText(schedule.summary)}</div>
                <OverrideMark kind="schedule" name={schedule.name} />
                {schedule.failureCount > 0 && (
                  <div className={styles.failed}>
                    The last {schedule.failureCount === 1 ? "job" : `${schedule.failureCount} jobs`}{" "}
                    died
                  </div>
                )}
              </td>
              <td className={table.soft}>{schedule.job.task}</td>
              <td className={`${table.soft} ${table.noWrap}`}>
                {schedule.lastAt !== null && <Time at={schedule.lastAt} />}
              </td>
              <td className={table.noWrap}>
                {schedule.pause !== null ? (
                  <span className={table.warning}>paused</span>
                ) : (
                  schedule.nextAt !== null && <Time at={schedule.nextAt} />
                )}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Page>
  );
}
