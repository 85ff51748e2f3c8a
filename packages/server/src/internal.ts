/**
 * What `@baton/torture` needs of the server. It is no public API: that package depends on the exact version. Of workflows it gets only
 * types, because its reference models must share no logic with the server.
 */
export { countText } from "./base/count-text.ts";
export { BULK_JOBS_MAX } from "./base/limits.ts";
export { usageError } from "./base/shell/cli-error.ts";
export { EXIT } from "./cli/exit-codes.ts";
export { note, writeLine } from "./cli/output/output.ts";
export {
  startEmbeddedPostgres,
  type EmbeddedPostgres,
  type EmbeddedPostgresOptions,
} from "./db/embedded/embedded.ts";
export { childrenOf, commandLine, waitUntilGone } from "./db/embedded/postmaster.ts";
export {
  connected,
  makeSynchronous,
  promote,
  REPLICATION_SETTINGS,
  startStandby,
} from "./db/embedded/standby.ts";
export {
  logFileOf,
  pidInBackground,
  startInBackground,
  stopInBackground,
} from "./local-cluster/background-process.ts";
export {
  addressOf,
  installationsOf,
  onFreePorts,
  usualPlan,
} from "./local-cluster/cluster-plan.ts";
export { freePorts } from "./local-cluster/free-ports.ts";
export { startCluster, stopCluster } from "./local-cluster/local-cluster.ts";
export { namespaceOf, STANDBY } from "./local-cluster/local-installations.ts";
export { startProxy } from "./local-cluster/local-proxy.ts";
export { isServing, untilReady } from "./local-cluster/readiness.ts";
export type {
  StepDefinition,
  StepDefinitions,
  WorkflowDefinition,
} from "./workflows/definitions/domain/definition.ts";
export type { StepState } from "./workflows/runs/domain/run-state.ts";
