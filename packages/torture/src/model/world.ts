/** What can be done to a run and seen of it. The reference interpreter and the engine both offer this, and must agree. */
import type { StepState } from "@baton/server/internal";

export type Move =
  /** Jobs are named by their inputs, which are unique; of equal ones, the oldest is meant. */
  | {
      readonly kind: "end";
      readonly job: string;
      readonly state: "succeeded" | "failed" | "cancelled";
      readonly result: unknown;
    }
  /** Of equal dead jobs, the latest is meant. */
  | { readonly kind: "redrive"; readonly job: string }
  | { readonly kind: "signal"; readonly name: string; readonly payload: unknown }
  | { readonly kind: "rerun"; readonly step: string; readonly input: unknown }
  | { readonly kind: "skip"; readonly step: string }
  | { readonly kind: "retry" | "restart" | "cancel" | "force" | "timeout" | "pause" | "resume" };

export interface Sight {
  /** Live jobs of the whole tree, sorted by input. */
  readonly jobs: readonly { readonly input: string; readonly isCancelled: boolean }[];
  /** Of the root run's steps, by name. */
  readonly states: Readonly<Record<string, StepState>>;
  readonly end: { readonly state: string; readonly output: unknown } | undefined;
}

export interface World {
  /** Makes a move, and lets everything follow that needs no further one. @returns whether it was accepted */
  play(move: Move): boolean;
  look(): Sight;
}
