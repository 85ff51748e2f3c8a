/** Tells whether two starts with one idempotency key ask for the same run. */
import { fingerprintsOf, type Fingerprints } from "../../../base/json/fingerprints.ts";
import { RULES, type Program } from "../../definitions/domain/program.ts";
import type { RunRequest } from "./run-request.ts";

interface Started {
  readonly programId: number;
  readonly workflow: string;
  readonly workflowVersion?: number | undefined;
}

/** What the run that holds a key runs on. */
interface Used {
  readonly id: number;
  readonly program: Program;
  readonly workflow_version: number | null;
}

export interface RunFingerprints extends Fingerprints {
  /** Those that an earlier release has stored for the request, if it can have started that run. */
  readonly earlierFingerprints: (used: Used) => Fingerprints | undefined;
}

/** @param delay as the request gives it */
export function runFingerprints(
  request: RunRequest,
  started: Started,
  delay: object | undefined,
): RunFingerprints {
  const { correlationId, tags, limit, debounce, uniqueKey } = request;
  const around =
    (program: object) =>
    (input: string | undefined): unknown => [
      program,
      input,
      correlationId,
      tags,
      limit,
      // Stored fingerprints of runs without a delay stay valid.
      ...(delay === undefined ? [] : [delay]),
      ...(debounce === undefined ? [] : [debounce.key, debounce.maxDelayMs]),
      ...(uniqueKey === undefined ? [] : [{ uniqueKey }]),
    ];
  // A deployment between a call and its repeat changes the latest version. The ordered fingerprint keeps it, for servers before 0.4.
  const isLatest = "workflow" in request && request.version === undefined;
  const asked = isLatest ? { workflow: started.workflow } : started;
  return {
    ...fingerprintsOf(around(started), request.input, around(asked)),
    earlierFingerprints: ({ id: programId, program, workflow_version: version }) => {
      // Under other rules, the same definition is another program.
      if (!isLatest && program.rules === RULES) return undefined;
      const workflowVersion = (isLatest ? version : undefined) ?? started.workflowVersion;
      return fingerprintsOf(around({ ...started, programId, workflowVersion }), request.input);
    },
  };
}
