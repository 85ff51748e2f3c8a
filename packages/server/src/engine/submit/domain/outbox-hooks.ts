import type { RequestId } from "../../../base/job-id.ts";
import type { Scope } from "../../../base/scope.ts";
import type { JobSpec } from "../../jobs/domain/job-spec.ts";

/** What the engine asks of the outbox module. That module sets the functions, because the engine may not import it. */
export interface OutboxHooks {
  /** Wakes the loop that takes entries. */
  wake?: (namespaces: readonly string[]) => void;
  /**
   * Waits for the entries that a submit must not overtake.
   *
   * @param specs as the plugins' middleware has left them
   * @param written the same jobs before the middleware
   * @returns undefined if the submit depends on no entry
   * @throws AppError order_required, unavailable
   */
  holdSubmit?: (
    scope: Scope,
    specs: readonly JobSpec[],
    written: readonly JobSpec[],
    requestId: RequestId | undefined,
  ) => Promise<void> | undefined;
}
