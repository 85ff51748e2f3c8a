import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "@tanstack/react-router";
import { Play } from "lucide-react";

import { workHealth } from "../../api/health.ts";
import { useLacks } from "../../api/identity.ts";
import { tasks, workers, type ListedTask } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { buttonClass, Guarded } from "../../parts/button.tsx";
import { Empty, Fault, Note } from "../../parts/note.tsx";
import { FactList, Page, Section, Unread } from "../../parts/page.tsx";
import { durationText } from "../../parts/time-text.ts";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { TaskFigures } from "../health/health-facts.tsx";
import { usePeriod } from "../health/period-choice.tsx";
import { JobFlow } from "../jobs/job-flow.tsx";
import { SchemaFields } from "../schema-fields.tsx";
import { LatestJobs } from "./latest-jobs.tsx";
import { PauseButton } from "./pause-button.tsx";
import {
  type Trouble,
  TroubleNotes,
  UncheckedStalls,
  useTrouble,
  workersText,
} from "./task-trouble.tsx";

const RECENT_JOBS = 10;

/** What a task takes, how its jobs are treated, and how the latest went. */
export function TaskScreen() {
  const { name } = useParams({ from: "/tasks/$name" });
  const { data, error } = useQuery(tasks);
  const { period } = usePeriod();
  const figures = useQuery({
    ...workHealth("tasks", period, name),
    enabled: !useLacks("queues:read"),
  });
  const trouble = useTrouble(figures.data)("task", name);
  // Without the figures, a stalled task would look healthy for a moment.
  if (data === undefined || (figures.isLoading && !figures.isFetched)) {
    return <Unread title={name} error={error} />;
  }
  const task = data.find((one) => one.name === name);
  return (
    <Page
      title={name}
      above={<Link to="/tasks">Tasks</Link>}
      beside={<OverrideMark kind="task" name={name} />}
      actions={
        task !== undefined && (
          <>
            <PauseButton
              kind="task"
              name={name}
              isPaused={trouble.pause !== undefined}
              shortcut="p"
            />
            <Guarded needs="jobs:submit">
              <Link to="/jobs/new" search={{ task: name }} className={buttonClass("main")}>
                <Play size={16} aria-hidden="true" />
                Run it
              </Link>
            </Guarded>
          </>
        )
      }
    >
      {task === undefined ? (
        <Empty title="No task has this name">
          <p>A task is known once a worker that runs it has connected.</p>
        </Empty>
      ) : (
        <>
          {figures.error && <Fault error={figures.error} title="Cannot read the task's figures" />}
          <UncheckedStalls list={figures.data} />
          <Details task={task} trouble={trouble} />
        </>
      )}
    </Page>
  );
}

function Details({ task, trouble }: { readonly task: ListedTask; readonly trouble: Trouble }) {
  const { data: connected } = useQuery({ ...workers, enabled: !useLacks("workers:read") });
  const workerCount = connected?.filter(
    ({ state, tasks: run }) => state === "active" && run.includes(task.name),
  ).length;
  const limitText = (limitMs: number | null) => limitMs !== null && durationText(limitMs);
  const { batch } = task;
  const facts = {
    Workers: workerCount === undefined ? null : workersText(workerCount, trouble),
    Attempts: task.maxAttempts,
    "Time limit of an attempt": limitText(task.attemptTimeoutMs),
    "Longest wait in the queue": limitText(task.queueTimeoutMs),
    Deadline: limitText(task.deadlineMs),
    "Batch size": batch && `up to ${batch.size}`,
    "Longest wait for a batch": batch && batch.waitMs > 0 && durationText(batch.waitMs),
    "Batch key": batch?.key ? <code>{visibleText(batch.key)}</code> : null,
  };
  return (
    <>
      {task.description !== null && <p>{task.description}</p>}
      <TroubleNotes trouble={trouble} />
      {workerCount === 0 && (
        <Note look="warning" title="No connected worker runs this task">
          <p>Its jobs wait until a worker with this task connects.</p>
        </Note>
      )}
      <FactList facts={facts} />
      <JobFlow of={{ task: task.name }}>
        <TaskFigures task={task.name} />
      </JobFlow>
      <Section title="Input">
        <SchemaFields schemaText={task.inputSchemaText} />
      </Section>
      <LatestJobs of={{ task: task.name }} count={RECENT_JOBS} />
    </>
  );
}
