import { useQuery } from "@tanstack/react-query";
import { useNavigate, useSearch } from "@tanstack/react-router";

import { errors, isOpen, type ErrorGroup } from "../../api/errors.ts";
import { useIdentity } from "../../api/identity.ts";
import { Empty } from "../../parts/note.tsx";
import { Page, Section, Unread } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import { OwnTasks } from "../jobs/own-tasks.tsx";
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
  const { finishedAfter = AGE_DEFAULT, task: chosen } = useSearch({ from: "/errors" });
  const own = useIdentity()?.tasks;
  const task = chosen ?? own?.[0];
  const navigate = useNavigate();
  const { data, error } = useQuery(errors({ finishedAfter, ...(task !== undefined && { task }) }));
  if (data === undefined) {
    return <Unread title="Errors" error={error} />;
  }
  const age = AGES.find(([value]) => value === finishedAfter)?.[1] ?? `since ${finishedAfter}`;
  return (
    <Page
      title="Errors"
      actions={
        <>
          <OwnTasks
            task={task}
            onChange={(next) =>
              void navigate({ to: "/errors", search: { finishedAfter, task: next } })
            }
          />
          <Select
            className={styles.select}
            aria-label="Died in"
            value={finishedAfter}
            options={AGES.map(([value, name]) => [value, `In ${name}`] as const)}
            onChange={(next) =>
              void navigate({ to: "/errors", search: (old) => ({ ...old, finishedAfter: next }) })
            }
          />
        </>
      }
    >
      {data.items.length === 0 ? (
        <Empty title={`No job died in ${age}, or all are repaired`}>
          <p>
            This page lists only dead jobs. Jobs that are failing but still have attempts left are
            shown as retrying under Tasks.
          </p>
        </Empty>
      ) : (
        <Groups groups={data.items} finishedAfter={finishedAfter} />
      )}
      {data.isPartial && <p>Only the latest 100,000 dead jobs are counted.</p>}
    </Page>
  );
}

function Groups({
  groups,
  finishedAfter,
}: {
  readonly groups: readonly ErrorGroup[];
  readonly finishedAfter: string;
}) {
  const open = groups.filter(isOpen);
  const known = groups.filter((group) => !isOpen(group));
  return (
    <>
      {open.length > 0 ? (
        <ErrorTable groups={open} finishedAfter={finishedAfter} />
      ) : (
        <Empty title="Only known errors" />
      )}
      {known.length > 0 && (
        <Section title="Known">
          <ErrorTable groups={known} finishedAfter={finishedAfter} />
        </Section>
      )}
    </>
  );
}
