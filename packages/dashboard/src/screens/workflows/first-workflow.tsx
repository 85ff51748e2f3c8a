import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { Play } from "lucide-react";

import { tasks } from "../../api/queries.ts";
import { putWorkflow, startRun } from "../../api/runs.ts";
import type { Send } from "../../api/use-change.ts";
import { yamlText } from "../../json/yaml-text.ts";
import { ChangeButton } from "../../parts/change-button.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { Empty } from "../../parts/note.tsx";
import { NO_FAULTS } from "../../parts/yaml-dialog.tsx";
import styles from "./first-workflow.module.css";

const NAME = "hello";
const DEFINITION = `{
  "steps": {
    "greet": { "task": "echo", "input": { "hello": "\${input.name}" } },
    "check": { "task": "echo", "input": "\${greet.output.hello}" },
    "thank": { "task": "echo", "input": { "thanks": "\${greet.output.hello}" } },
    "done": { "needs": ["check", "thank"], "pass": "\${thank.output}" }
  }
}`;

/** Where there is no workflow yet: what one is, and a button that makes it and runs it. */
export function FirstWorkflow({ title }: { readonly title: string }) {
  const navigate = useNavigate();
  const { data: known = [] } = useQuery(tasks);
  const start = async (send: Send) => {
    await putWorkflow(send, NAME, DEFINITION, undefined);
    const id = await startRun(send, NAME, undefined, '{"name":"Ada"}');
    await navigate({ to: "/runs/$id", params: { id } });
  };
  const canEcho = known.some(({ name }) => name === "echo");
  return (
    <Empty title={title}>
      <p className={styles.text}>
        A workflow is a graph of steps, and each step is a job. A step starts when the steps that it
        refers to have ended. Each execution of a workflow is a run.
      </p>
      <div className={styles.definition}>
        <JsonEditor label="Definition" value={yamlText(DEFINITION)} yamlFaults={NO_FAULTS} />
      </div>
      {canEcho ? (
        <ChangeButton
          needs="workflows:change"
          look="main"
          faultTitle="The run was not started"
          onPress={start}
        >
          <Play size={16} aria-hidden="true" />
          Keep and run this workflow
        </ChangeButton>
      ) : (
        <p>
          Start a worker with the built-in tasks to try it: <code>baton worker</code>
        </p>
      )}
    </Empty>
  );
}
