/** The operation that removes past trouble from the list of risks. */
import { isUuid } from "../../../base/job-id.ts";
import { checkText, show } from "../../../base/names.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { withRetry } from "../../../db/retry.ts";
import type { EngineContext } from "../../context.ts";
import { isFingerprint } from "../../jobs/domain/error-fingerprint.ts";
import { maySeeInstallation } from "../../risks/domain/risk-list.ts";
import { KEPT_KINDS, RISKS, type RiskKind } from "../../risks/domain/risks.ts";
import { dismissalPut, dismissalPutRuns } from "../../risks/store/dismissal.ts";
import { SUBJECT_CHARACTERS_MAX } from "../../risks/store/risk.ts";
import { knownErrorPut } from "../store/error-group.ts";
import { subjectExists } from "../store/risk-subject.ts";

/** An error group is dismissed by marking it as known, so that both ways hide the same jobs. */
const ERROR_GROUP_KINDS: ReadonlySet<RiskKind> = new Set(["jobs_dead", "jobs_in_doubt"]);

export const DISMISSALS = {
  /**
   * Changes no job or run. A subject that is already dismissed is no error, so the call can be repeated.
   *
   * @throws AppError invalid_argument, also if nothing of the kind has the name
   */
  riskDismiss: operation({
    ...IN_NAMESPACE,
    permission: "jobs:change",
    alsoNeeds: (_context, kind) =>
      KEPT_KINDS.flatMap((one) => (one === kind ? RISKS[one].needs : [])),
    object: itself,
    payloads: "none",
    run: async (
      { db, namespaceId, caller }: EngineContext,
      given: string,
      {
        name,
        before,
      }: { readonly name?: string | undefined; readonly before?: Date | undefined } = {},
    ): Promise<void> => {
      const kind = KEPT_KINDS.find((one) => one === given);
      if (kind === undefined)
        return refuse({
          field: "kind",
          message: `kind must be one of ${KEPT_KINDS.join(", ")}, got ${show(given)}. The other kinds end with their causes.`,
        });
      refuse(checkText("name", name, SUBJECT_CHARACTERS_MAX));
      if (name === "")
        refuse({
          field: "name",
          message: "name must not be empty. Leave it out to dismiss all subjects.",
        });
      const namespaceIds = maySeeInstallation(caller) ? [0, namespaceId] : [namespaceId];
      if (
        name !== undefined &&
        !(await withRetry(db, () => subjectExists(db, namespaceIds, kind, name)))
      )
        refuse({
          field: "name",
          message: `Nothing was dismissed: no subject of ${kind} matches ${show(name)}. Check the name and the namespace in the list of risks.`,
        });
      const dismissal = { kind, name, before };
      if (ERROR_GROUP_KINDS.has(kind) && name !== undefined && isFingerprint(name)) {
        const known = { fingerprint: name, by: caller.name, note: undefined, before };
        return withRetry(db, () => knownErrorPut(db, namespaceId, known));
      }
      if (kind === "runs_failed" && name !== undefined && !isUuid(name))
        return withRetry(db, () => dismissalPutRuns(db, namespaceId, dismissal));
      return withRetry(db, () => dismissalPut(db, namespaceIds, dismissal));
    },
  }),
};
