import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { Play } from "lucide-react";
import { useState } from "react";
import { rawMembers } from "../../api/raw-members.ts";
import { run as runQuery, startRun, workflow as workflowQuery } from "../../api/runs.ts";
import type { WorkflowDetails } from "../../gen/api.ts";
import { formatJson, visibleText } from "../../json/format-json.ts";
import { jsonFault } from "../../json/json-fault.ts";
import { exampleOf } from "../../json/schema.ts";
import { refreshMs } from "../../live/follow.ts";
import { Form, Submit, useForm } from "../../parts/form.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { descriptionOf, inputSchemaOf } from "../../run/definition.ts";
import { useCopyTags, type Original } from "../jobs/copy-tags.tsx";
import { SchemaFields } from "../schema-fields.tsx";
import styles from "../jobs/new-job.module.css";

/** Writes the input of a run, from nothing or from an earlier run. */
export function StartRun() {
  const { name } = useParams({ from: "/workflows/$name/start" });
  const { version, from } = useSearch({ from: "/workflows/$name/start" });
  const found = useQuery({
    ...workflowQuery(name, version === undefined ? undefined : Number(version)),
    refetchInterval: false,
  });
  const original = useQuery({
    ...runQuery(from ?? ""),
    enabled: from !== undefined,
    // Someone may retry the original while this form is open.
    refetchInterval: refreshMs,
  });
  const error = found.error ?? original.error;
  if (found.data === undefined || (from !== undefined && original.data === undefined)) {
    return <Unread title="Start a run" error={error} />;
  }
  return (
    <Page
      title={`Start ${visibleText(name)}`}
      above={
        <Link to="/workflows/$name" params={{ name }}>
          {visibleText(name)}
        </Link>
      }
    >
      <RunForm
        workflow={found.data.workflow}
        schemaText={rawMembers(found.data.definition).get("inputSchema")}
        begun={original.data?.input}
        original={original.data?.run.parentId === null ? original.data.run : undefined}
      />
    </Page>
  );
}

interface FormProps {
  readonly workflow: WorkflowDetails;
  readonly schemaText: string | undefined;
  /** JSON text. */
  readonly begun: string | undefined;
  /** Absent too for a child run, whose work only its parent can replace. */
  readonly original: Original | undefined;
}

function RunForm({
  workflow: { name, version, definition },
  schemaText,
  begun,
  original,
}: FormProps) {
  const copy = useCopyTags(original);
  const navigate = useNavigate();
  const schema = inputSchemaOf(definition);
  const [input, setInput] = useState(() =>
    begun === undefined ? exampleOf(schemaText) : formatJson(begun),
  );
  const fault = jsonFault(input)?.message;
  const form = useForm({
    needs: "runs:start",
    obstacle: fault !== undefined && "Correct the input.",
    onSubmit: async (send) => {
      const id = await startRun(send, name, version, input, original && copy.tags);
      await navigate({ to: "/runs/$id", params: { id } });
    },
  });
  return (
    <Form form={form} className={styles.form}>
      <div className={styles.main}>
        <div className={styles.field}>
          Input
          <JsonEditor label="Input" value={input} onChange={setInput} schema={schema} />
        </div>
        <p className={styles.fault} role="status">
          {fault}
        </p>
        {copy.fields}
        <Submit form={form} faultTitle="The run was not started">
          <Play size={16} aria-hidden="true" />
          Start
        </Submit>
      </div>
      <div className={styles.help}>
        <h2>
          {visibleText(name)}, version {version}
        </h2>
        <p>{visibleText(descriptionOf(definition))}</p>
        <SchemaFields schemaText={schemaText} />
      </div>
    </Form>
  );
}
