/** What is played against both servers. */
import type { Fields } from "./json.ts";

/** Begins the names of tasks and workflows. Each play replaces it, so that plays can share a server. */
export const NAME_PREFIX = "NS_";
/** Stands for the origin of the mock that `HTTP` tasks call. */
export const MOCK_ORIGIN = "MOCK_ORIGIN";
/** A timeout or delay up to this is waited for. A longer one never ends during a play. */
export const SHORT_SECONDS = 3;

export interface Scenario {
  readonly taskDefinitions: readonly Fields[];
  /** Children come before their parents. */
  readonly workflowDefinitions: readonly Fields[];
  /** The body of `POST /workflow`. */
  readonly start: Fields;
  readonly policy: Policy;
}

/** How the next action is chosen. */
export interface Policy {
  readonly seed: string;
  readonly actionsMax: number;
  /** Probability that a worker fails its task. */
  readonly failures: number;
  /** Probability that an operator steps in while there is work. */
  readonly interventions: number;
}

/**
 * `execution` is a path such as `main/sub3`. `task` is a path and a reference, such as `main/sub3:simple4`. The second
 * id that a path or reference gets ends in `~2`.
 */
export type Action =
  | { readonly kind: "start" }
  /** Polls until it has `count` tasks, and once for 0. With `result`, it then updates `task`. */
  | {
      readonly kind: "poll";
      readonly task: string;
      readonly count: number;
      readonly result?: Fields;
    }
  | { readonly kind: "update"; readonly task: string; readonly result: Fields }
  | {
      readonly kind: "updateByReference";
      readonly task: string;
      readonly status: string;
      readonly output: Fields;
    }
  /** Adds a line, and reads all of them. */
  | { readonly kind: "log"; readonly task: string }
  | { readonly kind: "read"; readonly task: string }
  | { readonly kind: "retry"; readonly execution: string; readonly resumesChildren: boolean }
  | {
      readonly kind: "rerun";
      readonly execution: string;
      readonly task?: string;
      readonly request: Fields;
    }
  | {
      readonly kind: "skip";
      readonly execution: string;
      readonly reference: string;
      readonly request: Fields;
    }
  | { readonly kind: "restart" | "pause" | "resume" | "terminate"; readonly execution: string };
