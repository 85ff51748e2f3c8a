import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, useParams, useSearch } from "@tanstack/react-router";
import { useState } from "react";

import { errors, isOpen, markKnown, unmarkKnown, type ErrorGroup } from "../../api/errors.ts";
import { useMay } from "../../api/identity.ts";
import { counts, jobs } from "../../api/queries.ts";
import { runPages } from "../../api/runs.ts";
import { visibleText } from "../../json/format-json.ts";
import { BarChart } from "../../parts/bar-chart.tsx";
import { Button } from "../../parts/button.tsx";
import { ChangeButton } from "../../parts/change-button.tsx";
import { counted, numberText } from "../../parts/count-text.ts";
import { Field } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Empty, Note } from "../../parts/note.tsx";
import { FactList, Page, Section, Unread } from "../../parts/page.tsx";
import { ExactTime, Time } from "../../parts/time.tsx";
import { JobTable } from "../jobs/job-table.tsx";
import { RunList } from "../workflows/run-list.tsx";
import { RepeatGroup, sourceOf } from "./error-table.tsx";
import styles from "../jobs/job.module.css";

const SHOWN_JOBS = 20;

/** One group of errors: since when, how often, and its jobs. */
export function ErrorScreen() {
  const { fingerprint: errorCode } = useParams({ from: "/errors/$fingerprint" });
  const { task, finishedAfter } = useSearch({ from: "/errors/$fingerprint" });
  const ofError = { errorCode, ...(task !== undefined && { task }) };
  const filter = { ...ofError, ...(finishedAfter !== undefined && { finishedAfter }) };
  const retrying = { ...ofError, isRetrying: true };
  const { data: found } = useQuery(counts(retrying, false));
  const retryingCount = Object.values(found?.counts ?? {}).reduce((sum, one) => sum + one, 0);
  const retryingLink = retryingCount > 0 && (
    <Link to="/jobs" search={retrying}>
      {counted(retryingCount, "retrying job", found?.isPartial)}
    </Link>
  );
  const { data, error } = useQuery(errors(filter));
  const latest =
    useInfiniteQuery(jobs({ ...filter, state: ["dead"] }, SHOWN_JOBS)).data?.pages[0]?.items ?? [];
  const hasRuns = useMay()("runs:read") && (data?.items[0]?.stepCount ?? 0) > 0;
  const runs =
    useInfiniteQuery({ ...runPages({ errorCode }, SHOWN_JOBS), enabled: hasRuns }).data?.pages[0]
      ?.items ?? [];
  if (data === undefined) return <Unread title="Error" error={error} />;
  const above = <Link to="/errors">Errors</Link>;
  const related = {
    Period: finishedAfter !== undefined && `the last ${visibleText(finishedAfter)}`,
    "Earlier jobs": finishedAfter !== undefined && (
      <Link
        to="/errors/$fingerprint"
        params={{ fingerprint: errorCode }}
        search={task === undefined ? {} : { task }}
        activeOptions={{ exact: true }}
      >
        Include them
      </Link>
    ),
    "Same error": retryingLink,
  };
  const [group] = data.items;
  if (group === undefined) {
    return (
      <Page title="Error" above={above}>
        <Empty title="No dead job has this error">
          <p>The jobs were repaired, or retention has deleted them.</p>
        </Empty>
        <FactList facts={related} />
      </Page>
    );
  }
  const { known, trend } = group;
  const facts = {
    ...(group.workflow === null
      ? {
          "Dead jobs": (
            <Link to="/jobs" search={{ ...filter, state: ["dead"] }}>
              {numberText(group.count)}
            </Link>
          ),
        }
      : { "Failed runs": numberText(group.count) }),
    ...related,
    "First seen": <ExactTime at={group.firstAt} />,
    "Last seen": <ExactTime at={group.lastAt} />,
    Fingerprint: <code>{group.fingerprint}</code>,
  };
  const bars = trend.map((count, hour) => ({
    key: `${hour}`,
    values: [count],
    title: `${trend.length - hour} h ago: ${count}`,
  }));
  return (
    <Page
      title={`Error of ${sourceOf(group)}`}
      above={above}
      actions={
        <>
          <RepeatGroup group={group} look="main" />
          <Known group={group} />
        </>
      }
    >
      <Note look={isOpen(group) ? "bad" : "plain"} title={visibleText(group.code) || "No code"}>
        <p className={styles.message}>{visibleText(group.message)}</p>
      </Note>
      <FactList facts={facts}>
        {known !== null && (
          <div>
            <dt>
              Marked as known by {visibleText(known.by)} <Time at={known.at} />
            </dt>
            <dd>
              {known.note !== null && `${visibleText(known.note)} · `}
              {numberText(known.sinceCount)} more since
            </dd>
          </div>
        )}
      </FactList>
      <Section title="Last 24 hours">
        <BarChart
          title="Jobs per hour"
          unit="count"
          bars={bars}
          series={[{ name: "dead", look: "bad" }]}
          times={["24 h ago", "12 h ago", "now"]}
        />
      </Section>
      {runs.length > 0 && (
        <Section
          title="Latest runs"
          beside={
            <Link to="/runs" search={{ errorCode }}>
              All runs
            </Link>
          }
        >
          <RunList runs={runs} />
        </Section>
      )}
      {(group.workflow === null || runs.length === 0) && (
        <Section
          title="Latest jobs"
          beside={
            <Link to="/jobs" search={{ ...filter, state: ["dead"] }}>
              All jobs
            </Link>
          }
        >
          <JobTable jobs={latest} />
        </Section>
      )}
    </Page>
  );
}

function Known({ group }: { readonly group: ErrorGroup }) {
  const [isAsking, setAsking] = useState(false);
  const [note, setNote] = useState(group.known?.note ?? "");
  return (
    <>
      {isOpen(group) && (
        <Button needs="jobs:change" onClick={() => setAsking(true)}>
          Mark as known
        </Button>
      )}
      {group.known !== null && (
        <ChangeButton needs="jobs:change" onPress={(send) => unmarkKnown(send, group.fingerprint)}>
          Remove the mark
        </ChangeButton>
      )}
      {isAsking && (
        <FormDialog
          title="Mark this error as known?"
          action="Mark it"
          onClose={() => setAsking(false)}
          onSubmit={(send) => markKnown(send, group.fingerprint, note.trim() || undefined)}
        >
          <p>
            The overview hides this error until another job dies with it. The dead jobs stay dead.
          </p>
          <Field label="Note (optional)" value={note} onChange={setNote} />
        </FormDialog>
      )}
    </>
  );
}
