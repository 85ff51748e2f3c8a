import { Link } from "@tanstack/react-router";

import { ShortId } from "../parts/short-id.tsx";
import table from "../parts/table.module.css";

interface WorkLinkProps {
  readonly jobId: string | null;
  readonly runId: string | null;
}

/** The link of a row to its job or run, if it has one. */
export function WorkLink({ jobId, runId }: WorkLinkProps) {
  const id = jobId ?? runId;
  if (id === null) return null;
  return (
    <Link
      to={jobId === null ? "/runs/$id" : "/jobs/$id"}
      params={{ id }}
      className={table.noWrap}
      data-row
    >
      {jobId === null ? "Run" : "Job"} <ShortId id={id} />
    </Link>
  );
}
