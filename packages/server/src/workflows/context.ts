/** What the operations of workflows get besides the engine's context, and the parts of policies that several of them share. */
import { IN_NAMESPACE, itself } from "../base/operation.ts";
import { isPermitted, type Caller, type Permission } from "../base/scope.ts";
import type { InputCheck } from "../engine/submit/dispatch/input-check.ts";
import type { EngineContext } from "../engine/context.ts";
import type { LargeHistories } from "./runs/dispatch/large-histories.ts";
import type { RunStarts } from "./starts/dispatch/run-starts.ts";
import type { PolledSteps } from "./interpreters/dispatch/polled-steps.ts";
import type { WorkflowLookup } from "./definitions/dispatch/workflow-lookup.ts";
import type { RunDependencies } from "./runs/transactions/run-dependencies.ts";
import type { Checkpoints } from "./decisions/dispatch/checkpoints.ts";
import type { AddressQueues } from "./messages/dispatch/address-queues.ts";

export interface WorkflowDependencies {
  readonly runs: RunDependencies;
  readonly runInputs: InputCheck;
  readonly addressQueues: AddressQueues;
  readonly runStarts: RunStarts;
  readonly checkpoints: Checkpoints;
  readonly largeHistories: LargeHistories;
  readonly workflowLookup: WorkflowLookup;
  /** For each namespace id, the cache that finds the run and step of a job for polling workers. */
  readonly polledSteps: Map<number, PolledSteps>;
  /** How long idempotency keys are kept. */
  readonly idempotencyMs: () => number;
  /** A secret for signatures, which only the servers of one database know. */
  readonly signingKey: string;
  /** Aborts when a key or session ends. @throws AppError unauthenticated if it has ended */
  readonly credentialEnd: (id: string) => Promise<AbortSignal>;
  /** What roles permit now, and a signal that aborts when any role changes. */
  readonly permissionsNow: (roles: readonly string[]) => {
    readonly permissions: ReadonlySet<Permission>;
    readonly changed: AbortSignal;
  };
}

export type WorkflowContext = EngineContext & WorkflowDependencies;

/** For operations that change the run whose id is their first argument. */
export const CHANGES_RUN = {
  ...IN_NAMESPACE,
  permission: "runs:change",
  object: itself,
  payloads: "none",
} as const;

/** Hides what an approval asks from callers without `payloads:read`, unless they can get its link, whose page shows it. */
export const REQUEST_PAYLOADS = { title: forApprovers, details: forApprovers };

function forApprovers(text: string, caller: Caller): string | undefined {
  return isPermitted(caller, "runs:change") ? text : undefined;
}
