/**
 * What Baton's other packages share with the SDK. It is no public API: they depend on the exact version. It loads no generated code,
 * because `npm run gen` uses it.
 */
export { JOB_OPTIONS, optionsAt, RUN_OPTIONS, type RowsAt } from "./jobs/option-table.ts";
export {
  pickOptions,
  type Option,
  type OptionTable,
  type OptionValues,
  type RowsWith,
} from "./jobs/option.ts";
export { chunkText } from "./portable/chunk-text.ts";
export { activityText, FUNCTION_STEP } from "./portable/run-text.ts";
export { HIDDEN_IN_VALUE } from "./portable/hidden-characters.ts";
export { stderrLogger, valueText } from "./base/logger.ts";
export { optionNames } from "./base/option-names.ts";
export { millisecondsOf } from "./time/duration.ts";
export { fromTemporal } from "./time/temporal.ts";
export { readOptions } from "./time/time-options.ts";
export { backoffMs } from "./base/backoff.ts";
export { retryDelayMs } from "./jobs/retry-delay.ts";
export {
  ACCEPTED,
  FAILURE,
  foldDoubt,
  foldRecord,
  HALT,
  HELD,
  INPUT,
  isFinal,
  isMarker,
  SECOND_STOP,
  SHORT_KEYS,
  STOP,
  UNWIND,
} from "./functions/core/fold-record.ts";
export { formatKey, isShortKey } from "./functions/core/step-keys.ts";
export {
  planCompensations,
  type PlannedUndo,
  type PlanRequest,
} from "./portable/plan-compensations.ts";
export {
  compensationOf,
  isDone,
  isInDoubt,
  isUnsettled,
  LOST_RESULTS,
  owedCompensations,
  stepsNotRun,
  unresolvedSteps,
} from "./portable/step-effects.ts";
export { COUNTED_REPAIRS, RUN_REPAIRS, STEP_REPAIRS } from "./portable/repair-kinds.ts";
export { issueText } from "./base/issue-text.ts";
export { BatonError } from "./base/errors.ts";
export { Semaphore } from "./base/memory/semaphore.ts";
export { HEAP_BYTES } from "./base/memory/heap.ts";
export {
  closingQuote,
  heldBytesOf,
  PARSED_FACTOR_MAX,
  parsedBytesOf,
} from "./base/memory/parsed-bytes.ts";
export { JsonScanner } from "./values/json-scanner.ts";
export { readValue, stringifyValue } from "./values/large-integers.ts";
export {
  copyOf,
  escapeFields,
  hasMarker,
  payloadFields,
  markedFields,
  openFields,
  unescapeFields,
} from "./values/message-payloads.ts";
export {
  escapeOpaque,
  escapeOpaqueForms,
  hasOpaque,
  hasOpaqueForm,
  OPAQUE,
  OPAQUE_MARKER,
  opaqueText,
  opaqueValuesIn,
  PART_BYTES,
  piecesOf,
  unescapeOpaque,
  type OpaqueValue,
  unreadableDelayMs,
  VALUES_HEADER,
} from "./values/opaque.ts";
export {
  isOfStoredValue,
  open,
  OPENED_BYTES_MAX,
  openerFor,
  storedBytesOf,
} from "./values/open.ts";
export { seal, tooLarge, type ValueLimits } from "./values/seal.ts";
export { download, type PartStore } from "./values/stored-parts.ts";
export {
  ITEM_WAIT_MS_MAX,
  CHECKPOINT_BYTES_MAX,
  ITEMS_MAX,
  OVERDUE_MS_MAX,
  RESTART_GRACE_MS_MAX,
  TRANSFER_MS_MAX,
} from "./base/limits.ts";
export { FAILURE_HOOK_PREFIX } from "./jobs/failure-hook.ts";
export { entryFiles } from "./workflows/code-version.ts";
export {
  hasEscapedName,
  mayHaveName,
  MESSAGE_NOTE,
  NOTE_NAME,
  unescapeNames,
  withoutClosedNotes,
} from "./values/type-notes.ts";
export { ClientValues } from "./values/client-values.ts";
export type { EntryRequest, Route } from "./outbox/delivery.ts";
export {
  ACROSS_TASKS,
  CHANGED_ORDER,
  PARKED,
  type OrderKeys,
  type Stuck,
} from "./outbox/held-keys.ts";
export { OUTLINES_MAX, type EntryOutline } from "./outbox/line-store.ts";
export { Line, type VersionedKeys } from "./outbox/line.ts";
export { setOutboxProof } from "./outbox/proof.ts";
export {
  CLAIM_ENTRIES_MAX,
  OUTLINE_BYTES_MAX,
  entryClaim,
  entryDelete,
  outdatedWarning,
  type ClaimedEntry,
  type OutboxPool,
} from "./outbox/store.ts";

/** Loads the outbox delivery on demand, because it imports generated code. */
export async function loadOutboxDelivery() {
  const { deliverDue } = await import("./outbox/delivery.ts");
  return deliverDue;
}
export { isResultAwaited } from "./base/timeout.ts";
export { START_OPTIONS } from "./app-events/start-options.ts";
export { subscriptionsOf } from "./app-events/subscriptions-of.ts";
export { isAction as isActionKind } from "./functions/core/step.ts";
export {
  ANSWERS,
  DANGER_TEXTS,
  DANGERS,
  FACTS,
  type Answer,
  type Danger,
  type Fact,
} from "./portable/retry-dangers.ts";
export { baseOf } from "./functions/core/cursor.ts";
export { createGuestWorker } from "./worker/create-worker.ts";
export type { GuestWorker } from "./worker/worker.ts";
export { resolverOptions } from "./worker/resolver-options.ts";
export { batchText, deliveryText, starterText } from "./portable/relation-text.ts";
export { carry, socketPair, TUNNEL_OPTIONS, TUNNEL_PATH } from "./transport/web-socket.ts";
export { leftOutProblem } from "./plugins/left-out-libraries.ts";
export { PLATFORM, platformOf, windowsProgram, type Platform } from "./platform/platform.ts";
export {
  addressOfSocket,
  connectPrivately,
  isPortFile,
  listenPrivately,
  originalOfPortFile,
  portFileOf,
  socketFile,
} from "./platform/private-socket.ts";
export { AS_TREE, signalTree } from "./platform/process-tree.ts";
export { withCredential } from "./base/gateway.ts";
export { SDK } from "./base/version.ts";
export { readGatewayHeaders } from "./transport/gateway-headers.ts";
export { httpRouteTo } from "./transport/http-route.ts";
export { sharedGetter } from "./base/shared-getter.ts";
export { WORKFLOW } from "./workflows/typed-workflow.ts";
