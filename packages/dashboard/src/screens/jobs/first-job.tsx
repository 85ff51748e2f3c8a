import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { Play } from "lucide-react";
import { NAMESPACE } from "../../api/client.ts";
import { submitJob, tasks } from "../../api/queries.ts";
import type { Send } from "../../api/use-change.ts";
import { cliText } from "../../command-text.ts";
import { ChangeButton } from "../../parts/change-button.tsx";
import { Copy } from "../../parts/copy.tsx";
import { Empty } from "../../parts/note.tsx";
import styles from "./first-job.module.css";

const INPUT = '{"hello":"world"}';
const SUBMIT = cliText(["submit"], { namespace: NAMESPACE }, ["echo", INPUT]);
const WORK = cliText(["worker"], { namespace: NAMESPACE });

/** Where there has never been a job: what one is, and a button that makes it. */
export function FirstJob() {
  const navigate = useNavigate();
  const { data: known = [] } = useQuery(tasks);
  const submit = async (send: Send) => {
    const { id } = await submitJob(send, { body: { task: "echo" }, input: INPUT });
    await navigate({ to: "/jobs/$id", params: { id } });
  };
  const canEcho = known.some(({ name }) => name === "echo");
  return (
    <Empty title="No jobs yet">
      <p className={styles.text}>
        A job is one run of a task with an input. Baton keeps it, gives it to a worker, and tries it
        again when it fails.
      </p>
      {canEcho ? (
        <>
          <ChangeButton
            needs="jobs:submit"
            look="main"
            faultTitle="The job was not accepted"
            onPress={submit}
          >
            <Play size={16} aria-hidden="true" />
            Run the first job
          </ChangeButton>
          <p>or type in a terminal</p>
          <Command text={SUBMIT} />
        </>
      ) : (
        <>
          <p>First start a worker with the built-in tasks:</p>
          <Command text={WORK} />
        </>
      )}
    </Empty>
  );
}

function Command({ text }: { readonly text: string }) {
  return (
    <div className={styles.command}>
      <code>{text}</code>
      <Copy text={text} what="command" />
    </div>
  );
}
