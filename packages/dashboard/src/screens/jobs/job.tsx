import { useQuery } from "@tanstack/react-query";
import { Link, Navigate, useParams } from "@tanstack/react-router";
import { Ban, GitCompare, Pencil, RotateCw, Route } from "lucide-react";
import { useState } from "react";

import { isGone } from "../../api/client.ts";
import { useLacks } from "../../api/identity.ts";
import { cancelJob, FINAL_STATES, job as jobQuery, redriveJob } from "../../api/queries.ts";
import { run as runQuery } from "../../api/runs.ts";
import { useChange } from "../../api/use-change.ts";
import type { Job, JobWithAttempts } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button, buttonClass, Guarded } from "../../parts/button.tsx";
import { ChangeFault } from "../../parts/change-button.tsx";
import { CopyAs } from "../../parts/copy-as.tsx";
import { Copy } from "../../parts/copy.tsx";
import { ReasonDialog } from "../../parts/form-dialog.tsx";
import { JsonView } from "../../parts/json-view.tsx";
import { lazyPart } from "../../parts/lazy-part.tsx";
import { Note } from "../../parts/note.tsx";
import { FactList, Page, Section, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { durationText } from "../../parts/time-text.ts";
import { JobHolds } from "../queues/holds.tsx";
import { attemptText } from "./attempt-text.ts";
import { Attempts } from "./job-attempts.tsx";
import { JobLife } from "./job-life.tsx";
import { JobLog } from "./job-log.tsx";
import { ChangeButtons, DeleteJobButton } from "./job-management.tsx";
import { ParentNote } from "../runs/parent-note.tsx";
import { originalOf, RepairNote, useRepair, type Repair } from "./job-repair.tsx";
import styles from "./job.module.css";
import { UnknownId } from "./unknown-id.tsx";

const Streams = lazyPart("streams", async () => (await import("./streams.tsx")).Streams);
const Relations = lazyPart(
  "app events and risks",
  async () => (await import("../relations.tsx")).Relations,
);

/** Everything about one job: what happened, why, and what can be done about it. */
export function JobScreen() {
  const { id } = useParams({ from: "/jobs/$id" });
  const { data, error } = useQuery(jobQuery(id));
  const repair = useRepair(data?.job);
  const mayReadRuns = !useLacks("runs:read");
  if (isGone(error)) return <Gone id={id} />;
  if (data === undefined) {
    return <Unread title="Job" error={error} />;
  }
  const { job, input, result, progress, checkpoint } = data;
  return (
    <Page
      title={job.task}
      above={<Link to="/jobs">Jobs</Link>}
      beside={<StateMark state={job.state} />}
      actions={<Actions job={job} repair={repair} />}
    >
      <p className={styles.id}>
        <code>{job.id}</code>
        <Copy text={job.id} what="id" />
        {job.runId !== null && <StepLink runId={job.runId} step={job.step} />}
        {job.tags.map((tag) => (
          <TagLink key={tag} tag={tag} />
        ))}
        <CopyAs path={`jobs/${job.id}`} command={["status", job.id]} />
      </p>
      <Trouble job={job} />
      <RepairNote job={job} repair={repair} />
      {job.state === "dead" && job.runId !== null && <ParentNote runId={job.runId} />}
      <JobHolds job={job} />
      <Relations kind="jobs" id={job.id} />
      <JobLife job={job} />
      <Facts job={job} />
      <div className={styles.payloads}>
        <Section title="Input">
          {input === undefined ? <p>None</p> : <JsonView text={input} what="input" />}
        </Section>
        {result !== undefined && (
          <Section title="Result">
            <JsonView text={result} what="result" />
          </Section>
        )}
        {result === undefined && progress !== undefined && (
          <Section title="Progress">
            <JsonView text={progress} what="progress" />
          </Section>
        )}
        {checkpoint !== undefined && (
          <Section title="Checkpoint" beside={<span>Saved by the handler for later attempts</span>}>
            <JsonView text={checkpoint} what="checkpoint" />
          </Section>
        )}
      </div>
      {(job.runId === null || mayReadRuns) && (
        <Streams
          key={id}
          owner={job.runId === null ? `jobs/${job.id}` : `runs/${job.runId}`}
          finishedAt={job.finishedAt}
        />
      )}
      {job.attempts.length > 0 && <Attempts jobId={id} attempts={job.attempts} />}
      <JobLog id={id} isOver={FINAL_STATES.includes(job.state)} />
    </Page>
  );
}

function TagLink({ tag }: { readonly tag: string }) {
  const id = originalOf(tag);
  if (id !== undefined)
    return (
      <Link to="/jobs/$id" params={{ id }}>
        copy of {visibleText(id.slice(-8))}
      </Link>
    );
  return (
    <Link to="/jobs" search={{ tag }}>
      {visibleText(tag)}
    </Link>
  );
}

function StepLink({ runId, step }: { readonly runId: string; readonly step: Job["step"] }) {
  if (step === null) return null;
  const { name, branch } = step;
  return (
    <Link to="/runs/$id" params={{ id: runId }} search={{ step: name }}>
      step {visibleText(name)}
      {branch !== null && `, branch ${branch + 1}`} of a run
    </Link>
  );
}

/** What went wrong last, before anything else. */
function Trouble({ job }: { readonly job: JobWithAttempts }) {
  const { error, state, cancelReason, cancelRequestedAt } = job;
  if (state === "cancelled" || (state === "running" && cancelRequestedAt !== null)) {
    const title = state === "cancelled" ? "Cancelled" : "Cancellation requested";
    return (
      <Note look="plain" title={title}>
        <p>{visibleText(cancelReason ?? "No reason was given.")}</p>
      </Note>
    );
  }
  if (error === null) return null;
  const isDead = state === "dead";
  return (
    <Note look={isDead ? "bad" : "warning"} title={visibleText(error.code)}>
      <p className={styles.message}>{visibleText(error.message)}</p>
      {error.code !== "" && (
        <p>
          <Link to="/jobs" search={{ task: job.task, errorCode: error.code }}>
            All jobs of this task with this error code
          </Link>
        </p>
      )}
    </Note>
  );
}

function Actions({ job, repair }: { readonly job: JobWithAttempts; readonly repair: Repair }) {
  const runId = job.step === null ? null : job.runId;
  const [isCancelling, setCancelling] = useState(false);
  const redrive = useChange();
  const isOver = FINAL_STATES.includes(job.state);
  return (
    <>
      {job.state === "dead" && repair.command === undefined && !repair.isCopied && (
        <Button
          needs="jobs:redrive"
          aria-keyshortcuts="a"
          look="main"
          onClick={() => redrive.start((send) => redriveJob(send, job.id))}
          disabled={redrive.isBusy}
        >
          <RotateCw size={16} aria-hidden="true" />
          Redrive
        </Button>
      )}
      {runId === null ? (
        <Guarded needs="jobs:submit">
          <Link
            aria-keyshortcuts="r"
            to="/jobs/new"
            search={{ task: job.task, from: job.id }}
            className={buttonClass()}
          >
            <Pencil size={16} aria-hidden="true" />
            Run a copy
          </Link>
        </Guarded>
      ) : (
        <Link
          aria-keyshortcuts="r"
          to="/runs/$id"
          params={{ id: runId }}
          search={{ step: job.step?.name ?? "" }}
          className={buttonClass()}
        >
          <Route size={16} aria-hidden="true" />
          {job.state === "dead" && repair.command === undefined
            ? "Repair in its run"
            : "Open its run"}
        </Link>
      )}
      {job.error !== null && (
        <Link aria-keyshortcuts="d" to="/compare" search={{ a: job.id }} className={buttonClass()}>
          <GitCompare size={16} aria-hidden="true" />
          Compare with last success
        </Link>
      )}
      <ChangeButtons job={job} />
      <DeleteJobButton job={job} />
      {!isOver && (
        <Button
          needs="jobs:change"
          aria-keyshortcuts="c"
          look="danger"
          onClick={() => setCancelling(true)}
          disabled={job.cancelRequestedAt !== null}
        >
          <Ban size={16} aria-hidden="true" />
          Cancel
        </Button>
      )}
      {isCancelling && (
        <ReasonDialog
          title={`Cancel this ${job.task} job?`}
          consequence={
            job.state === "running"
              ? `The job is running on ${job.worker ?? "a worker"}, which will abort its handler. What the handler has done is not undone.`
              : job.attempt === 0
                ? "The job has not started, and never will."
                : "The job gets no further attempt. What its earlier attempts did is not undone."
          }
          action="Cancel the job"
          isDanger
          onClose={() => setCancelling(false)}
          onSubmit={(send, reason) => cancelJob(send, job.id, reason)}
        />
      )}
      <ChangeFault change={redrive} />
    </>
  );
}

function Facts({ job }: { readonly job: JobWithAttempts }) {
  const facts = {
    Queue: (
      <Link to="/jobs" search={{ queue: job.queue }}>
        {job.queue}
      </Link>
    ),
    Attempt: attemptText(job),
    Priority: job.priority,
    Worker: job.worker && (
      <Link to="/workers/$id" params={{ id: job.worker }}>
        {visibleText(job.worker)}
      </Link>
    ),
    "Unique key": job.uniqueKey !== null && visibleText(job.uniqueKey),
    "Time limit": job.attemptTimeoutMs !== null && durationText(job.attemptTimeoutMs),
  };
  return <FactList facts={facts} />;
}

/** The id may be that of a run. */
function Gone({ id }: { readonly id: string }) {
  const { data, isLoading } = useQuery({
    ...runQuery(id),
    enabled: !useLacks("runs:read"),
    refetchInterval: false,
  });
  if (isLoading) return null;
  if (data !== undefined) return <Navigate to="/runs/$id" params={{ id }} replace />;
  return <UnknownId id={id} what="job" />;
}
