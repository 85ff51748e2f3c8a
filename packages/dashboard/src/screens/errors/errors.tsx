import { useQuery } from "@tanstack/react-query";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { errors } from "../../api/queries.ts";
import { Empty } from "../../parts/note.tsx";
import { Unread, Page } from "../../parts/page.tsx";
import { ErrorTable } from "./error-table.tsx";
import styles from "../jobs/jobs.module.css";

const AGES = [
  ["1h", "the last hour"],
  ["24h", "the last 24 hours"],
  ["7d", "the last 7 days"],
  ["30d", "the last 30 days"],
] as const;
const AGE_DEFAULT = "24h";

/** What jobs died of lately, the most frequent first. */
export function Errors() {
  const { finishedAfter = AGE_DEFAULT } = useSearch({ from: "/errors" });
  const navigate = useNavigate();
  const { data, error } = useQuery(errors(finishedAfter));
  if (data === undefined) {
    return <Unread title="Errors" error={error} />;
  }
  const age = AGES.find(([value]) => value === finishedAfter)?.[1] ?? `since ${finishedAfter}`;
  return (
    <Page
      title="Errors"
      actions={
        <select
          className={styles.select}
          aria-label="Died in"
          value={finishedAfter}
          onChange={(event) =>
            void navigate({ to: "/errors", search: { finishedAfter: event.target.value } })
          }
        >
          {AGES.map(([value, name]) => (
            <option key={value} value={value}>
              In {name}
            </option>
          ))}
        </select>
      }
    >
      {data.items.length === 0 ? (
        <Empty title={`No job died in ${age}`}>
          <p>Good news. Jobs that failed and were tried again with success do not count.</p>
        </Empty>
      ) : (
        <ErrorTable groups={data.items} since={finishedAfter} />
      )}
      {data.isPartial && <p>Only the latest 100,000 dead jobs are counted.</p>}
    </Page>
  );
}
