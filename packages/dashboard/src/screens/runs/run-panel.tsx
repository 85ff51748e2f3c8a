import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { X } from "lucide-react";
import { type ReactNode, useEffect, useRef } from "react";

import { FUNCTION_STEP } from "../../../../sdk/src/portable/run-text.ts";
import { useLacks, useMay } from "../../api/identity.ts";
import { FINAL_STATES, job as jobQuery } from "../../api/queries.ts";
import { stepDetails } from "../../api/run-triage.ts";
import { progressOf, publishedState, type RunDetails } from "../../api/runs.ts";
import type { RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button, buttonClass } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { JsonView } from "../../parts/json-view.tsx";
import { Fault, Note } from "../../parts/note.tsx";
import { FactList } from "../../parts/page.tsx";
import { StackTrace } from "../../parts/stack-trace.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { durationText } from "../../parts/time-text.ts";
import { ClockTime, Time, Took } from "../../parts/time.tsx";
import { inGeneration } from "../../run/run-address.ts";
import { shownState } from "../../run/step-tree.ts";
import { stepWords } from "../../run/step-words.ts";
import { AttemptList } from "../jobs/job-attempts.tsx";
import { JobLog } from "../jobs/job-log.tsx";
import { JobHolds } from "../queues/holds.tsx";
import { StepActions } from "./step-actions.tsx";
import styles from "./run-panel.module.css";
import { StepExecutions } from "./step-executions.tsx";

interface RunPanelProps {
  readonly details: RunDetails;
  readonly step: RunStep | undefined;
  readonly onClose: () => void;
}

/** Everything about the selected step; of the run itself while none is selected. */
export function RunPanel({ details, step, onClose }: RunPanelProps) {
  if (step === undefined) return <WholeRun details={details} />;
  return <StepDetails key={step.name} details={details} step={step} onClose={onClose} />;
}

function WholeRun({
  details: { run, input, output, variables },
}: {
  readonly details: RunDetails;
}) {
  // Only functions publish, and only their steps have pages.
  const isFunction = run.steps[0]?.name === FUNCTION_STEP || run.steps.length < run.stepCount;
  const isCurrent = run.currentGeneration === null;
  const enabled = useMay()("payloads:read") && isFunction && isCurrent;
  const isHidden = useLacks("payloads:read");
  const { data: published = "{}" } = useQuery({ ...publishedState(run), enabled });
  if (isHidden) {
    return (
      <aside className={styles.panel} aria-label="The run">
        <Note look="plain" title="The input and the output are hidden">
          <p>You need the permission payloads:read to see them.</p>
        </Note>
      </aside>
    );
  }
  return (
    <aside className={styles.panel} aria-label="The run">
      {isCurrent && published !== "{}" && <Payload title="Published state" text={published} />}
      <Payload title="Input" text={input} />
      {run.state === "succeeded" && <Payload title="Output" text={output} />}
      {Object.keys(run.variables).length > 0 && <Payload title="Variables" text={variables} />}
      {run.steps[0]?.name === FUNCTION_STEP && (
        <p>
          <Link
            to="/runs/$id"
            params={{ id: run.id }}
            search={{ ...inGeneration(run), step: FUNCTION_STEP }}
          >
            Show the function's own job and log
          </Link>
        </p>
      )}
    </aside>
  );
}

function Part({ title, children }: { readonly title: string; readonly children: ReactNode }) {
  return (
    <section className={styles.part}>
      <h2>{title}</h2>
      {children}
    </section>
  );
}

function Payload({ title, text }: { readonly title: string; readonly text: string }) {
  return (
    <Part title={title}>
      <JsonView text={text} what={title.toLowerCase()} />
    </Part>
  );
}

interface StepDetailsProps {
  readonly details: RunDetails;
  readonly step: RunStep;
  readonly onClose: () => void;
}

function StepDetails({ details, step, onClose }: StepDetailsProps) {
  const runId = details.run.id;
  const isCurrent = details.run.currentGeneration === null;
  const progress = progressOf(details, step.name);
  const { name, state, error, jobId, childId, branches, outputBytes } = step;
  const query = useQuery({ ...stepDetails(details.run, step), placeholderData: keepPreviousData });
  const { data, error: unread, isPending } = query;
  const stack = error && (error.stack ?? data?.error?.stack);
  const mayReadPayloads = useMay()("payloads:read");
  const panel = useRef<HTMLElement>(null);
  // Where it stands below its view, a selection would else change nothing that one sees.
  useEffect(() => {
    const top = panel.current?.getBoundingClientRect().top ?? 0;
    if (top > window.innerHeight * 0.7) panel.current?.scrollIntoView({ block: "center" });
  }, []);
  return (
    <aside ref={panel} className={styles.panel} aria-label={`Step ${visibleText(name)}`}>
      <header className={styles.header}>
        <h2>{visibleText(name)}</h2>
        <StateMark state={shownState(step)} />
        <Button look="quiet" onClick={onClose} aria-label="Back to the run" title="Back to the run">
          <X size={16} aria-hidden="true" />
        </Button>
      </header>
      <Facts step={step} />
      {error !== null && (
        <Note look={state === "ignored" ? "warning" : "bad"} title={visibleText(error.code)}>
          <p className={styles.message}>{visibleText(error.message)}</p>
        </Note>
      )}
      <div className={styles.actions}>
        {isCurrent && <StepActions run={details.run} step={step} />}
        {jobId !== null && (
          <Link to="/jobs/$id" params={{ id: jobId }} className={buttonClass()}>
            Open the job
          </Link>
        )}
        {childId !== null && (
          <Link to="/runs/$id" params={{ id: childId }} className={buttonClass()}>
            Open its run
          </Link>
        )}
      </div>
      {progress !== undefined && <Payload title="Progress" text={progress} />}
      {branches !== null && branches.failures.length > 0 && <Failures {...branches} />}
      {isCurrent && step.kind !== "step" && <StepExecutions runId={runId} step={step} />}
      {unread !== null && <Fault error={unread} title="The step could not be read" />}
      {stack && (
        <Part title="Stack">
          <StackTrace stack={stack} />
        </Part>
      )}
      {data?.attempts.some(({ outcome }) => outcome !== null && outcome !== "succeeded") && (
        <Part title="Attempts">
          <AttemptList attempts={data.attempts} />
        </Part>
      )}
      {jobId !== null && <StepJob id={jobId} />}
      {jobId === null && (data?.output !== undefined || outputBytes !== null) && (
        <Part title="Output">
          {data?.output === undefined ? (
            <p>
              {numberText(outputBytes ?? 0)} bytes. {isPending && "Loading …"}
              {!mayReadPayloads && "Reading it needs the permission payloads:read."}
            </p>
          ) : (
            <JsonView text={data.output} what="output" />
          )}
        </Part>
      )}
    </aside>
  );
}

function Facts({ step }: { readonly step: RunStep }) {
  const { startedAt, finishedAt, jobStartedAt, attempt, branches, dueAt, needs, title, decision } =
    step;
  const queuedMs =
    startedAt === null || jobStartedAt === null
      ? undefined
      : Math.max(0, Date.parse(jobStartedAt) - Date.parse(startedAt));
  const facts = {
    Action: visibleText(stepWords(step)),
    After: needs.length > 0 && visibleText(needs.slice(0, 20).join(", ")),
    Started: startedAt !== null && <ClockTime at={startedAt} />,
    [finishedAt === null ? "Runs for" : "Took"]: startedAt !== null && (
      <Took from={startedAt} to={finishedAt} />
    ),
    [(attempt ?? 1) > 1 ? "Earlier attempts" : "Queued for"]:
      queuedMs !== undefined && durationText(queuedMs),
    "Goes on": dueAt !== null && <Time at={dueAt} />,
    "Waiting for": step.waitsFor !== null && visibleText(step.waitsFor),
    Attempts: attempt !== null && attempt > 1 && attempt,
    Asked: title !== null && visibleText(title),
    [decision?.isApproved === false ? "Rejected by" : "Approved by"]:
      decision !== null && visibleText(decision.by),
    Comment: decision !== null && decision.comment !== "" && visibleText(decision.comment),
    Branches: branches !== null && <Branches {...branches} />,
  };
  return <FactList facts={facts} className={styles.facts} />;
}

function Branches({ count, started, running, failed }: NonNullable<RunStep["branches"]>) {
  const parts = [
    [started - running - failed, "succeeded"],
    [running, "running"],
    [failed, "failed"],
    [count - started, "not started"],
  ] as const;
  return parts
    .filter(([number]) => number > 0)
    .map(([number, words]) => `${numberText(number)} ${words}`)
    .join(", ");
}

/** Of thousands of branches, those that failed are the ones to look at. */
function Failures({ failed, failures }: NonNullable<RunStep["branches"]>) {
  return (
    <Part title={failed > failures.length ? `The first ${failures.length} that failed` : "Failed"}>
      <ul className={styles.failures} aria-label="Failed">
        {failures.map(({ branch, jobId, childId }) => (
          <li key={branch}>
            {jobId !== null && (
              <Link to="/jobs/$id" params={{ id: jobId }}>
                branch {numberText(branch + 1)}
              </Link>
            )}
            {childId !== null && (
              <Link to="/runs/$id" params={{ id: childId }}>
                branch {numberText(branch + 1)}
              </Link>
            )}
          </li>
        ))}
      </ul>
    </Part>
  );
}

/** The latest job of a step: why it waits, what it was given and gave, and its log. */
function StepJob({ id }: { readonly id: string }) {
  const { data } = useQuery(jobQuery(id));
  if (data === undefined) return null;
  const { job, input, result, progress } = data;
  return (
    <>
      <JobHolds job={job} />
      {input !== undefined && <Payload title="Input" text={input} />}
      {result !== undefined && <Payload title="Output" text={result} />}
      {result === undefined && progress !== undefined && (
        <Payload title="Progress" text={progress} />
      )}
      <JobLog id={id} isOver={FINAL_STATES.includes(job.state)} />
    </>
  );
}
