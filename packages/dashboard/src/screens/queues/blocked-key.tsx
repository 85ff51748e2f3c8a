import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";

import { Refusal } from "../../api/client.ts";
import { job, redriveJob, skipJob } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { countText } from "../../parts/count-text.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import table from "../../parts/table.module.css";
import { WorkLink } from "../work-link.tsx";
import styles from "./limits.module.css";

const REPAIRS = [
  {
    action: "Redrive",
    needs: "jobs:redrive",
    question: "Redrive the dead job?",
    consequence:
      "The dead job runs again before the later jobs of its key. If you have submitted a copy, skip the job instead, or the work is done twice.",
    isDanger: false,
    change: redriveJob,
  },
  {
    action: "Skip",
    needs: "jobs:change",
    question: "Skip the dead job?",
    consequence:
      "The later jobs of its key run without the dead job. If you redrive the dead job later, it runs after them.",
    isDanger: true,
    change: skipJob,
  },
] as const;

interface BlockedKeyProps {
  readonly name: string;
  readonly jobId: string;
  readonly waitingCount: number;
}

/** A key of an ordered limit that a dead job blocks, with both ways to unblock it. */
export function BlockedKey({ name, jobId, waitingCount }: BlockedKeyProps) {
  const [repair, setRepair] = useState<(typeof REPAIRS)[number]>();
  // A quarantined app event keeps the turn of a job that does not exist yet.
  const { error } = useQuery(job(jobId));
  const isMissing = error instanceof Refusal && error.code === "job_not_found";
  const waiting = waitingCount > 0 && `, ${countText(waitingCount)} waiting`;
  const label = name === "" ? "Blocked" : `${visibleText(name)} is blocked`;
  return (
    <div role="group" aria-label={label} className={styles.blocked}>
      <strong className={table.bad}>{label}</strong>
      {isMissing ? (
        <span>
          by a{" "}
          <Link to="/app-events" search={{ only: "quarantined" }}>
            quarantined app event
          </Link>{" "}
          or a deleted job{waiting}
        </span>
      ) : (
        <>
          <WorkLink jobId={jobId} runId={null} />
          <span>is dead{waiting}</span>
        </>
      )}
      {REPAIRS.filter(({ change }) => !isMissing || change === skipJob).map((one) => (
        <Button key={one.action} needs={one.needs} onClick={() => setRepair(one)}>
          {one.action}
        </Button>
      ))}
      {repair !== undefined && (
        <FormDialog
          title={repair.question}
          action={repair.action}
          isDanger={repair.isDanger}
          onSubmit={(send) => repair.change(send, jobId)}
          onClose={() => setRepair(undefined)}
        >
          <p>
            {label} by job <code>{jobId}</code>.
          </p>
          <p>{repair.consequence}</p>
        </FormDialog>
      )}
    </div>
  );
}
