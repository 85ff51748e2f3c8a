/**
 * Remembers what became of a request with an id, so that its repeat changes nothing.
 *
 * The record is committed before the change begins, and completed after the change has ended. So a change never exists without its record,
 * but a crash can leave a record that does not say whether the change was made. A receipt (engine/jobs/store/receipt.ts) has no such gap,
 * because it commits with its change. It must be built into each transaction for that, whereas a record works for any operation.
 */
import { randomUUID } from "node:crypto";

import { hashedId, hashText } from "../../base/hash-text.ts";
import { RESPONSE_BYTES_MAX } from "../../base/limits.ts";
import type { Scope } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { withPatientRetry, withRetry } from "../../db/retry.ts";
import type { FirstRequest, RepeatableRequest, StoredResponse } from "../domain/request-record.ts";
import * as store from "../store/request-record.ts";

/** The record of a request id, as one arrival of the request sees it. Its methods throw AppError unavailable. */
export interface RequestRecord {
  /** A UUID of version 8 that depends on the request id, the caller and the namespace. */
  readonly id: string;
  /** Takes the id for this arrival. @returns the first request instead, if the id is taken */
  claim(): Promise<FirstRequest | undefined>;
  /** Records that the request was carried out. @param response absent if it must not be stored */
  finish(response: StoredResponse | undefined): Promise<void>;
  /** Records that the request may or may not have had its effect. It does nothing unless this arrival has taken the id. */
  abandon(): Promise<void>;
  /** Frees the id of a request that has had no effect. It does nothing unless this arrival has taken the id. */
  release(): Promise<void>;
}

/** Makes no query until a method is called. */
export function requestRecordOf(
  db: Database,
  scope: Scope,
  request: RepeatableRequest,
): RequestRecord {
  const own = attemptOf(scope, request);
  return {
    id: own.id,
    claim: () =>
      withRetry(db, async () => {
        // The first request can free the id between the two statements.
        while (!(await store.requestRecordInsert(db, own))) {
          const first = await store.requestRecordFind(db, own);
          if (first !== undefined) return first === "own" ? undefined : first;
        }
        return undefined;
      }),
    finish: (response) => {
      const fits = Buffer.byteLength(response?.body ?? "") <= RESPONSE_BYTES_MAX;
      return withPatientRetry(db, () =>
        store.requestRecordFinish(db, own, fits ? response : undefined),
      );
    },
    abandon: () => withPatientRetry(db, () => store.requestRecordAbandon(db, own)),
    release: () => withPatientRetry(db, () => store.requestRecordDelete(db, own)),
  };
}

function attemptOf(
  { namespace, caller: { name, issuer, subject, permissions, namespaces, tasks } }: Scope,
  { requestId, holder, fingerprint, hasReceipt }: RepeatableRequest,
): store.RequestAttempt {
  // The credential is no part of the identity. Otherwise a form that is sent again after a new sign-in would make its change twice.
  const caller = hashText(JSON.stringify([name, issuer, subject, holder]));
  const rights = [permissions, namespaces, tasks].map((names) =>
    typeof names === "object" ? [...names].toSorted() : names,
  );
  return {
    id: hashedId(namespace, caller, requestId),
    namespace,
    caller,
    rights: hashText(JSON.stringify(rights)),
    fingerprint,
    hasReceipt,
    attempt: randomUUID(),
  };
}
