import { useQuery } from "@tanstack/react-query";
import { Link, Navigate, useNavigate, useSearch } from "@tanstack/react-router";
import { Play } from "lucide-react";
import { lazy, Suspense, useState } from "react";

import {
  job,
  jobSpec,
  submitJob,
  tasks,
  type JobSpec,
  type ListedTask,
} from "../../api/queries.ts";
import { formatJson, visibleText } from "../../json/format-json.ts";
import { jsonFault } from "../../json/json-fault.ts";
import { exampleOf } from "../../json/schema.ts";
import { refreshMs } from "../../live/follow.ts";
import { Form, Submit, useForm } from "../../parts/form.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { NameField, UnknownNames } from "../../parts/name-field.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { NumberField, numberOf } from "../../parts/number-fields.tsx";
import { Page } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import { durationText } from "../../parts/time-text.ts";
import { SchemaFields } from "../schema-fields.tsx";
import { PRIORITIES } from "./change-fields.tsx";
import { useCopyTags, type Original } from "./copy-tags.tsx";
import styles from "./new-job.module.css";

const TextDiff = lazy(async () => ({
  default: (await import("../../parts/text-diff.tsx")).TextDiff,
}));

/** Writes a job, from nothing or from an earlier one. */
export function NewJobScreen() {
  const { task, from } = useSearch({ from: "/jobs/new" });
  const known = useQuery({ ...tasks, refetchInterval: false });
  const original = useQuery({
    ...jobSpec(from ?? ""),
    enabled: from !== undefined,
  });
  const originalJob = useQuery({
    ...job(from ?? ""),
    enabled: from !== undefined,
    // Someone may redrive the original while this form is open.
    refetchInterval: refreshMs,
  });
  const error = known.error ?? original.error ?? originalJob.error;
  const isReady =
    known.data !== undefined &&
    (from === undefined || (original.data !== undefined && originalJob.data !== undefined));
  const { runId = null, step = null } = originalJob.data?.job ?? {};
  // A copy of a step would do its work, and leave its run failed: the run's retry would then do it again.
  if (runId !== null && step !== null)
    return <Navigate to="/runs/$id" params={{ id: runId }} search={{ step: step.name }} replace />;
  return (
    <Page
      title={from === undefined ? "New job" : "Run a copy"}
      above={
        from === undefined ? (
          <Link to="/jobs">Jobs</Link>
        ) : (
          <Link to="/jobs/$id" params={{ id: from }}>
            Back to the original
          </Link>
        )
      }
    >
      {error !== null && !isReady && <Fault error={error} title="This could not be read" />}
      {isReady && known.data.length === 0 && (
        <Empty title="No tasks yet">
          <p>A task is known once a worker that runs it has connected.</p>
        </Empty>
      )}
      {isReady && known.data.length > 0 && (
        <JobForm
          key={from}
          tasks={known.data}
          taskName={task}
          original={original.data}
          originalJob={originalJob.data?.job}
        />
      )}
    </Page>
  );
}

interface FormProps {
  readonly tasks: readonly ListedTask[];
  readonly taskName: string | undefined;
  readonly original: JobSpec | undefined;
  readonly originalJob: Original | undefined;
}

/** The form's own fields, and the conflict rule, which the copy sets. */
const UNLISTED: ReadonlySet<string> = new Set([
  "task",
  "input",
  "queue",
  "priority",
  "fillSecrets",
  "onConflict",
]);

/** What a copy has of its original besides the fields of the form. */
function Kept({
  body,
  hasLostKey,
}: {
  readonly body: JobSpec["body"];
  readonly hasLostKey: boolean;
}) {
  const kept = Object.entries(body).flatMap(([name, value]) => {
    if (value === undefined || value === null || UNLISTED.has(name)) return [];
    const words = name.replace(/Ms$/, "").replaceAll(/[A-Z]/g, " $&").toLowerCase();
    return [[words, keptText(name, value)] as const];
  });
  return (
    <div className={styles.kept}>
      <span>Kept from the original:</span>
      <dl>
        {kept.map(([words, value]) => (
          <div key={words}>
            <dt>{words}</dt>
            <dd>{visibleText(value)}</dd>
          </div>
        ))}
      </dl>
      {hasLostKey && (
        <p>The copy has no unique key, because the original job holds that key until it ends.</p>
      )}
    </div>
  );
}

function keptText(name: string, value: object | string | number | boolean): string {
  if (typeof value === "number") return name.endsWith("Ms") ? durationText(value) : String(value);
  if (typeof value !== "object") return String(value);
  if (Array.isArray(value)) return value.join(", ");
  return Object.entries(value)
    .map(([key, part]) => `${key} ${part}`)
    .join(", ");
}

function JobForm({ tasks: known, taskName, original: earlier, originalJob }: FormProps) {
  // Until then, only the original can have its unique key.
  const [isOriginalOver] = useState(originalJob?.finishedAt !== null);
  const copy = useCopyTags(originalJob, earlier?.body.tags ?? []);
  const hasLostKey = !isOriginalOver && (earlier?.body.uniqueKey ?? null) !== null;
  const original =
    earlier && hasLostKey ? { ...earlier, body: { ...earlier.body, uniqueKey: null } } : earlier;
  const navigate = useNavigate();
  const [name, setName] = useState(taskName ?? original?.body.task ?? known[0]?.name ?? "");
  const task = known.find((one) => one.name === name);
  const [begun] = useState(() =>
    original?.input === undefined ? undefined : formatJson(original.input),
  );
  // Absent: nothing was typed yet, so another task may bring its own example.
  const [typed, setTyped] = useState<string>();
  const [queue, setQueue] = useState(original?.body.queue ?? "");
  const [priority, setPriority] = useState(String(original?.body.priority ?? 0));
  const [fillSecrets, setFillSecrets] = useState(original?.body.fillSecrets === true);
  const input = typed ?? begun ?? exampleOf(task?.inputSchemaText);
  const fault = jsonFault(input)?.message;
  const form = useForm({
    needs: "jobs:submit",
    obstacle: fault !== undefined && "Correct the input.",
    onSubmit: async (send) => {
      const { id } = await submitJob(send, {
        body: {
          ...original?.body,
          ...(originalJob !== undefined && { tags: copy.tags }),
          task: name,
          queue: queue.trim() || null,
          priority: numberOf(priority) ?? 0,
          fillSecrets,
        },
        input,
      });
      await navigate({ to: "/jobs/$id", params: { id } });
    },
  });
  return (
    <Form form={form} className={styles.form}>
      <div className={styles.main}>
        <label>
          Task
          <Select
            value={name}
            options={[...new Set([...known.map((one) => one.name), name])]}
            onChange={setName}
          />
        </label>
        <UnknownNames kind="task" names={[name]} />
        <div className={styles.field}>
          Input
          <JsonEditor
            label="Input"
            value={input}
            onChange={setTyped}
            schema={original?.body.inputContentType ? undefined : task?.inputSchema}
          />
        </div>
        <p className={styles.fault} role="status">
          {fault}
          {fault === undefined &&
            begun !== undefined &&
            input !== begun &&
            "Changed from the original."}
        </p>
        {begun !== undefined && input !== begun && (
          <Suspense>
            <TextDiff texts={[begun, input]} same="" />
          </Suspense>
        )}
        <div className={styles.options}>
          <NameField
            kind="queue"
            label="Queue"
            placeholder="default"
            stored={[original?.body.queue]}
            value={queue}
            onChange={setQueue}
          />
          <NumberField
            label="Priority"
            isRequired
            {...PRIORITIES}
            value={priority}
            onChange={setPriority}
          />
        </div>
        {input.includes("${secret.") && (
          <label className={styles.choice}>
            <input
              type="checkbox"
              checked={fillSecrets}
              onChange={({ target }) => setFillSecrets(target.checked)}
            />
            Replace each {"${secret.name}"} by that secret
          </label>
        )}
        {original !== undefined && <Kept body={original.body} hasLostKey={hasLostKey} />}
        {name === earlier?.body.task && copy.fields}
        <Submit form={form} faultTitle="The job was not accepted">
          <Play size={16} aria-hidden="true" />
          Run
        </Submit>
      </div>
      <div className={styles.help}>
        {task !== undefined && (
          <>
            <h2>{task.name}</h2>
            {task.description !== null && <p>{task.description}</p>}
            <SchemaFields schemaText={task.inputSchemaText} />
          </>
        )}
      </div>
    </Form>
  );
}
