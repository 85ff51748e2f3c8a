import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { NAMESPACE } from "../../api/client.ts";
import { OFTEN, pauses } from "../../api/queries.ts";
import type { Pause } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Table } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { ExactTime, Time } from "../../parts/time.tsx";
import { isMismatchPause, isQuestionPause, withoutHeldAdvice } from "./mismatch-pause.ts";
import { PauseButton } from "./pause-button.tsx";
import { ResumeButton } from "./resume-button.tsx";
import styles from "./paused.module.css";

/** Everything that is paused: by whom, why and until when. */
export function Paused() {
  const { data, error } = useQuery({ ...pauses, ...OFTEN });
  if (data === undefined) return <Unread title="Paused" error={error} />;
  const isAllPaused = data.some(({ kind }) => kind === "namespace");
  return (
    <Page
      title="Paused"
      actions={
        !isAllPaused && (
          <PauseButton
            kind="namespace"
            name={NAMESPACE ?? "default"}
            isPaused={false}
            words="Pause everything"
          />
        )
      }
    >
      {data.length === 0 ? (
        <Empty title="Nothing is paused">
          <p>
            Pause a queue, task, workflow, schedule or worker when something goes wrong. Running
            jobs continue, and waiting jobs stay until you resume.
          </p>
        </Empty>
      ) : (
        <Table
          heads={[
            "What",
            "Since",
            "Ends",
            { name: "Resume", className: styles.action, isHidden: true },
          ]}
        >
          {data.map((pause) => (
            <PauseRow key={`${pause.kind} ${pause.name}`} pause={pause} />
          ))}
        </Table>
      )}
    </Page>
  );
}

function PauseRow({ pause }: { readonly pause: Pause }) {
  const { kind, name, at, by, reason, until, thenStops } = pause;
  const isMismatch = kind === "run" && isMismatchPause(pause);
  const ownEnd = isQuestionPause(pause)
    ? "when someone answers its question"
    : "when code that fits is deployed";
  const usualEnd = thenStops ? "when its jobs are finished" : "when someone resumes it";
  return (
    <tr className={table.row}>
      <td className={table.wide}>
        <span className={styles.kind}>{kind}</span> <PausedLink kind={kind} name={name} />
        <div className={styles.reason}>
          {visibleText(withoutHeldAdvice(reason ?? "No reason was given"))}
        </div>
      </td>
      <td className={table.soft}>
        <Time at={at} />
        {by !== "" && ` by ${visibleText(by)}`}
      </td>
      <td className={table.soft} data-label="ends">
        {until !== null && <ExactTime at={until} />}
        {until === null && (isMismatch ? ownEnd : usualEnd)}
      </td>
      <td className={table.buttons}>
        <div className={table.above}>{!isMismatch && <ResumeButton kind={kind} name={name} />}</div>
      </td>
    </tr>
  );
}

const PAGES = {
  queue: "/queues/$name",
  task: "/tasks/$name",
  workflow: "/workflows/$name",
  schedule: "/schedules/$name",
} as const;

/** A link to what is paused, where it has a page. */
export function PausedLink({ kind, name }: Pick<Pause, "kind" | "name">) {
  const props = { params: { name }, className: table.rowLink, "data-row": true } as const;
  const text = visibleText(name);
  switch (kind) {
    case "queue":
    case "task":
    case "workflow":
    case "schedule":
      return (
        <Link to={PAGES[kind]} {...props}>
          {text}
        </Link>
      );
    case "run":
      return (
        <Link to="/runs/$id" {...props} params={{ id: name }}>
          {text}
        </Link>
      );
    case "worker":
    case "key":
      return (
        <Link to={kind === "key" ? "/limits" : "/cluster"} className={table.rowLink} data-row>
          {text}
        </Link>
      );
    case "namespace":
      return <strong>{text}</strong>;
  }
}
