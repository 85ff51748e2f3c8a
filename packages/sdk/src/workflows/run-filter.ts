/** Filters of runs. */
import type * as wire from "../gen/baton/v1/workflow.ts";
import { toWireFilter } from "../jobs/filter.ts";
import type { RunActivity, RunState } from "./workflow-views.ts";
import type { Moment } from "../time/instant.ts";
import type { Duration } from "../time/duration.ts";

/** All given conditions must match. In a read, an empty filter matches every run. */
export interface RunFilter {
  readonly workflow?: string | undefined;
  readonly states?: readonly RunState[] | undefined;
  /** Only unfinished runs have an activity, so this condition matches no finished run. */
  readonly activity?: RunActivity | undefined;
  readonly correlationId?: string | undefined;
  readonly tag?: string | undefined;
  /** Runs that steps of this run started. */
  readonly parentId?: string | undefined;
  /** Runs with an unrepaired dead step that has this error code or fingerprint. */
  readonly errorCode?: string | undefined;
  /** True matches runs with unresolved steps, and false matches runs without any. */
  readonly hasUnresolved?: boolean | undefined;
  /** Leaves out the runs whose work a copy has taken over, and the child runs whose work a parent has repeated or skipped. */
  readonly hideRepaired?: boolean | undefined;
  /** Unfinished runs that are pinned to this code version. */
  readonly pinnedVersion?: string | undefined;
  readonly createdAfter?: Moment | Duration | undefined;
  readonly createdBefore?: Moment | Duration | undefined;
  readonly finishedAfter?: Moment | Duration | undefined;
  readonly finishedBefore?: Moment | Duration | undefined;
}

export function toWireRunFilter(filter: RunFilter): wire.RunFilter {
  const { workflow, states = [], correlationId, tag, parentId } = filter;
  const { errorCode, createdAfter, createdBefore, finishedAfter, finishedBefore } = filter;
  const shared = toWireFilter({
    errorCode,
    createdAfter,
    createdBefore,
    finishedAfter,
    finishedBefore,
  });
  return {
    workflow: workflow ?? undefined,
    states: [...states],
    correlationId: correlationId ?? undefined,
    tag: tag ?? undefined,
    parentId: parentId ?? undefined,
    runIds: [],
    activity: filter.activity,
    hasUnresolved: filter.hasUnresolved,
    hideRepaired: filter.hideRepaired,
    pinnedVersion: filter.pinnedVersion,
    errorCode: shared.errorCode,
    createdAfter: shared.createdAfter,
    createdBefore: shared.createdBefore,
    finishedAfter: shared.finishedAfter,
    finishedBefore: shared.finishedBefore,
  };
}

/** Converts a filter for a list request. That request has the conditions as top-level fields, where an empty string means absent. */
export function toWireListFilter(filter: RunFilter): Omit<wire.ListRunsRequest, "cursor"> {
  const message = toWireRunFilter(filter);
  const { workflow = "", correlationId = "", tag = "", parentId = "", errorCode = "" } = message;
  return { ...message, workflow, correlationId, tag, parentId, errorCode };
}
