import { useNavigate } from "@tanstack/react-router";
import { Play, SlidersHorizontal, Trash2 } from "lucide-react";
import { useState } from "react";

import { changeJob, deleteJob } from "../../api/queries.ts";
import { STATES_OF_KIND } from "../../frozen-filter.ts";
import type { Job } from "../../gen/api.ts";
import { Button } from "../../parts/button.tsx";
import { Field } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { ChangeFields, changeOf, NO_CHANGE, type TypedChange } from "./change-fields.tsx";

/** Changes a job that waits. */
export function ChangeButtons({ job }: { readonly job: Job }) {
  const [typed, setTyped] = useState<TypedChange>();
  const [reason, setReason] = useState("");
  const isOfFunction = job.runId !== null && job.task.startsWith("function:");
  const isOffered = STATES_OF_KIND.change.includes(job.state) && !isOfFunction;
  return (
    <>
      {isOffered && job.state === "scheduled" && (
        <Button needs="jobs:change" onClick={() => setTyped({ ...NO_CHANGE, start: "now" })}>
          <Play size={16} aria-hidden="true" />
          Run now
        </Button>
      )}
      {isOffered && (
        <Button needs="jobs:change" onClick={() => setTyped(NO_CHANGE)}>
          <SlidersHorizontal size={16} aria-hidden="true" />
          Change
        </Button>
      )}
      {typed !== undefined && (
        <FormDialog
          title={`Change this ${job.task} job?`}
          action="Change the job"
          onClose={() => {
            setTyped(undefined);
            setReason("");
          }}
          onSubmit={(send) => changeJob(send, job.id, changeOf(typed), reason.trim() || undefined)}
        >
          <p>
            If you leave a field empty, the job keeps that value. Limits and ordered keys still
            apply.
          </p>
          <ChangeFields typed={typed} onChange={setTyped} />
          <Field label="Reason (optional)" value={reason} onChange={setReason} />
        </FormDialog>
      )}
    </>
  );
}

/** Deletes a finished job, unless it belongs to a run. */
export function DeleteJobButton({ job }: { readonly job: Job }) {
  const [isAsking, setAsking] = useState(false);
  const navigate = useNavigate();
  if (!STATES_OF_KIND.delete.includes(job.state) || job.step !== null) return null;
  return (
    <>
      <Button needs="jobs:delete" look="quiet" onClick={() => setAsking(true)}>
        <Trash2 size={16} aria-hidden="true" />
        Delete
      </Button>
      {isAsking && (
        <FormDialog
          title={`Delete this ${job.task} job?`}
          action="Delete the job"
          isDanger
          onClose={() => setAsking(false)}
          onSubmit={(send) => deleteJob(send, job.id).then(() => navigate({ to: "/jobs" }))}
        >
          <p>
            Its input, result, attempts, log and streams are deleted too. This cannot be undone.
          </p>
        </FormDialog>
      )}
    </>
  );
}
