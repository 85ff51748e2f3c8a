/**
 * The question whether many jobs or runs shall be changed. It is asked above all screens: rows and lists from which it came may be
 * gone before all is done.
 */
import { useSyncExternalStore } from "react";

import type { BulkKind } from "./frozen-filter.ts";
import type { Job } from "./gen/api.ts";
import type { JobFilter } from "./job-filter.ts";
import type { RunFilter } from "./run/run-address.ts";

export type BulkQuestion = JobsQuestion | RunsQuestion | DismissQuestion;

export interface RunsQuestion {
  readonly kind: "retry" | "cancel" | "pause" | "resume" | "delete";
  readonly runs: RunFilter;
}

interface DismissQuestion {
  /** The runs whose unresolved steps are offered. */
  readonly unresolvedOf: RunFilter;
}

interface JobsQuestion {
  readonly kind: BulkKind;
  readonly filter: JobFilter;
  /** Only these jobs, which can all be changed so. */
  readonly jobs?: readonly Job[];
}

let question: BulkQuestion | undefined;
const listeners = new Set<() => void>();

/** @param next undefined: it is answered */
export function askBulk(next: BulkQuestion | undefined): void {
  question = next;
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function useBulkQuestion(): BulkQuestion | undefined {
  return useSyncExternalStore(subscribe, () => question);
}
