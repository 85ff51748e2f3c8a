import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useSearch } from "@tanstack/react-router";
import { Play } from "lucide-react";
import { useState } from "react";

import { activityText } from "../../../../sdk/src/portable/run-text.ts";
import { parse } from "../../api/client.ts";
import {
  putWorkflow,
  run as runQuery,
  startTestRun,
  workflow as workflowQuery,
  workflowCheck,
} from "../../api/runs.ts";
import type { WorkflowDetails } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { jsonFault } from "../../json/json-fault.ts";
import { yamlText } from "../../json/yaml-text.ts";
import { ChangeButton } from "../../parts/change-button.tsx";
import { Consent } from "../../parts/fields.tsx";
import { Form, Submit, useForm } from "../../parts/form.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { JsonView } from "../../parts/json-view.tsx";
import { Fault, Note } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { useDebouncedText } from "../../parts/debounced.ts";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { NO_FAULTS, LostComments } from "../../parts/yaml-dialog.tsx";
import { isOfConductor } from "../../run/definition.ts";
import { Graph } from "./plain-graph.tsx";
import layout from "../jobs/new-job.module.css";
import styles from "./workflow.module.css";

const EXAMPLE = `name: greet
steps:
  hello:
    task: echo
    input: { hello: "\${input.name}" }
  thank:
    task: echo
    input: { thanks: "\${hello.output.hello}" }
`;

/** Writes a workflow as YAML, beside its graph. */
export function WorkflowEditor() {
  const { name, version } = useSearch({ from: "/workflow-editor" });
  const chosen = useQuery({
    ...workflowQuery(name ?? "", Number(version ?? 0)),
    enabled: name !== undefined && version !== undefined,
  });
  const latest = useQuery({
    ...workflowQuery(name ?? ""),
    enabled: name !== undefined,
    refetchInterval: false,
  });
  if (name === undefined) {
    return (
      <Page title="New workflow" above={<Link to="/workflows">Workflows</Link>}>
        <EditorForm begun={EXAMPLE} stored={undefined} />
      </Page>
    );
  }
  const { data, error } = version === undefined ? latest : chosen;
  if (data === undefined || latest.data === undefined || !latest.isFetchedAfterMount)
    return <Unread title={name} error={error ?? latest.error} />;
  const stored = latest.data.workflow;
  return (
    <Page
      title={`Edit ${visibleText(name)}`}
      above={
        <Link to="/workflows/$name" params={{ name }}>
          Back to the workflow
        </Link>
      }
    >
      {version !== undefined && data.workflow.version !== stored.version && (
        <Note look="plain" title={`This text is that of version ${data.workflow.version}`}>
          <p>If you save it, new runs use it instead of version {stored.version}.</p>
        </Note>
      )}
      {isOfConductor(data.workflow.definition) || isOfConductor(stored.definition) ? (
        <Note look="plain" title="This workflow is managed through Conductor's API" />
      ) : (
        <EditorForm key={`${version} ${name}`} begun={yamlText(data.definition)} stored={stored} />
      )}
    </Page>
  );
}

interface FormProps {
  readonly begun: string;
  /** The latest version, whichever one the text is from. */
  readonly stored: WorkflowDetails | undefined;
}

function EditorForm(props: FormProps) {
  // What the edit began with, whatever is read later: saving must notice a newer version.
  const [{ begun, stored }] = useState(props);
  const [text, setText] = useState(begun);
  const debounced = useDebouncedText(text);
  const check = useQuery({ ...workflowCheck(debounced), placeholderData: keepPreviousData });
  const { problems = NO_FAULTS, warnings = [], steps = [] } = check.data ?? {};
  const isChecked = debounced === text && !check.isPlaceholderData;
  const definition = (isChecked ? check.data?.definition : undefined) ?? undefined;
  // The graph stays while a text is half typed.
  const [plan, setPlan] = useState(steps);
  if (steps.length > 0 && steps !== plan) setPlan(steps);
  const [input, setInput] = useState(stored === undefined ? '{ "name": "Ada" }' : "{}");
  const navigate = useNavigate();
  const [testId, setTestId] = useState<string>();
  const typedName = parse<{ readonly name?: string }>(check.data?.definition ?? "{}").name;
  const isChecking = !isChecked || check.isPending;
  const obstacle =
    definition === undefined &&
    (isChecking ? "Checking the definition …" : "Correct the definition.");
  const testObstacle = obstacle || (jsonFault(input) !== undefined && "Correct the input.");
  const form = useForm({
    needs: "workflows:change",
    obstacle,
    onSubmit: async (send) => {
      const json = definition ?? "";
      const { name } = parse<{ readonly name: string }>(json);
      await putWorkflow(send, name, json, name === stored?.name ? stored.version : undefined);
      await navigate({ to: "/workflows/$name", params: { name } });
    },
  });
  return (
    <Form form={form} className={styles.editor}>
      <div className={layout.main}>
        <JsonEditor label="Definition" value={text} onChange={setText} yamlFaults={problems} />
        {warnings.map(({ line, message }) => (
          <Note key={`${line} ${message}`} look="warning" title={`Line ${line}: ${message}`} />
        ))}
        <LostComments yaml={debounced} />
        {stored !== undefined && typedName !== undefined && typedName !== stored.name && (
          <Consent
            warning={visibleText(`Another name makes a copy, and ${stored.name} stays as it is`)}
            consent="Make a copy"
          />
        )}
        {check.error !== null && (
          <Fault error={check.error} title="The definition could not be checked" />
        )}
        <Submit form={form} faultTitle="The workflow was not saved">
          {stored === undefined ? "Save" : "Save as a new version"}
        </Submit>
      </div>
      <div className={layout.main}>
        {plan.length > 0 && plan !== steps && (
          <Note look="warning" title="This graph is out of date">
            <p>It shows the last definition without errors.</p>
          </Note>
        )}
        {plan.length > 0 && <Graph steps={plan} isPlan />}
        <div className={layout.field}>
          Input of a test run
          <JsonEditor label="Input" value={input} onChange={setInput} />
        </div>
        <p className={table.small}>
          A test run does not save the workflow, but its steps run on your workers, with all their
          effects.
        </p>
        <div>
          <ChangeButton
            needs="runs:start"
            disabled={testObstacle !== false}
            faultTitle="The run was not started"
            onPress={async (send) => setTestId(await startTestRun(send, definition ?? "", input))}
          >
            <Play size={16} aria-hidden="true" />
            Test run
          </ChangeButton>{" "}
          <span className={table.soft}>{testObstacle}</span>
        </div>
        {testId !== undefined && <TestRun id={testId} />}
      </div>
    </Form>
  );
}

function TestRun({ id }: { readonly id: string }) {
  const { data } = useQuery(runQuery(id));
  if (data === undefined) return null;
  const { run, output } = data;
  return (
    <section className={layout.main} aria-label="Test run">
      <p>
        <StateMark state={activityText(run)} />{" "}
        <Link to="/runs/$id" params={{ id }} target="_blank">
          Open the run
        </Link>
      </p>
      {run.error !== null && <Note look="bad" title={visibleText(run.error.message)} />}
      {run.state === "succeeded" ? (
        <JsonView text={output} what="output" />
      ) : (
        <Graph steps={run.steps} isPlan={false} />
      )}
    </section>
  );
}
