/**
 * Fingerprints of a start request. A second start with the same idempotency key returns the first run if its fingerprint matches, and is
 * a conflict otherwise. Fingerprints are stored, so an honest repeat must still match after a deployment or a server upgrade.
 */
import { fingerprintsOf, type Fingerprints } from "../../../base/json/fingerprints.ts";
import { RULES, type Program } from "../../definitions/domain/program.ts";
import type { RunRequest } from "./run-request.ts";
import { isFollowUpKey } from "../../../engine/jobs/domain/follow-up-key.ts";

interface Started {
  readonly programId: number;
  readonly workflow: string;
  readonly workflowVersion?: number | undefined;
}

/** The program and version of the run that has taken the idempotency key. */
interface Used {
  readonly id: number;
  readonly program: Program;
  readonly workflow_version: number | null;
}

export interface RunFingerprints extends Fingerprints {
  /**
   * The fingerprints that an earlier release would have stored for this request. Undefined if no such release can have started that run.
   */
  readonly earlierFingerprints: (used: Used) => Fingerprints | undefined;
}

/** @param delay as the request gives it */
export function runFingerprints(
  request: RunRequest,
  started: Started,
  delay: object | undefined,
): RunFingerprints {
  // An SDK has derived this key from a handler's job and from the request, without the start time, which each attempt computes anew.
  if (isFollowUpKey(request.idempotencyKey)) {
    const fingerprints = fingerprintsOf(() => [started.workflow], undefined);
    return { ...fingerprints, earlierFingerprints: () => undefined };
  }
  const { correlationId, tags, limit, debounce, uniqueKey } = request;
  const around =
    (program: object) =>
    (input: string | undefined): unknown => [
      program,
      input,
      correlationId,
      tags,
      limit,
      // These options are appended only if present, so that the stored fingerprints of runs without them stay valid.
      ...(delay === undefined ? [] : [delay]),
      ...(debounce === undefined ? [] : [debounce.key, debounce.maxDelayMs]),
      ...(uniqueKey === undefined ? [] : [{ uniqueKey }]),
    ];
  // A deployment between a call and its repeat changes the latest version. So a request without a version is identified by the workflow's
  // name alone. The ordered fingerprint, which releases before 0.4 have stored, still includes the version.
  const isLatest = "workflow" in request && request.version === undefined;
  const asked = isLatest ? { workflow: started.workflow } : started;
  return {
    ...fingerprintsOf(around(started), request.input, around(asked)),
    earlierFingerprints: ({ id: programId, program, workflow_version: version }) => {
      // The caller asks this after a mismatch, to compare the request as if it had the run's program. `rules` names the release that
      // compiled a program, and is `RULES` for this one. An earlier release compiled the same definition into a program with another id, so
      // that mismatch can be false. But if the run's program has the current rules, and the request names its version or brings its
      // definition, the mismatch is real. Without this return, a request with the same key, name and input but another inline definition
      // would get the first run instead of a conflict, and its own steps would never run.
      if (!isLatest && program.rules === RULES) return undefined;
      const workflowVersion = (isLatest ? version : undefined) ?? started.workflowVersion;
      return fingerprintsOf(around({ ...started, programId, workflowVersion }), request.input);
    },
  };
}
